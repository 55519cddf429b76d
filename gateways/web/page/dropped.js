/** Collects the files that were dropped on the page, including everything in dropped folders. */

/** The number of files per batch. The first batches upload while the rest of a large folder is still being read. */
const BATCH = 500;

/** The dropped entries. The browser provides them only during the drop event, so nothing may be awaited before this call. */
function fromDrop(transfer) {
  return [...transfer.items].filter((item) => item.kind === 'file').map((item) => item.webkitGetAsEntry?.() ?? item.getAsFile()).filter(Boolean);
}

/** The entries of a folder. A reader returns about a hundred at a time, and an empty list at the end. */
async function inside(folder) {
  const reader = folder.createReader();
  const all = [];
  for (let some; (some = await new Promise((resolve, reject) => { reader.readEntries(resolve, reject); })).length;) all.push(...some);
  return all;
}

/** Lists of `{file, path}`. Paths begin with the name of what was dropped. An empty folder is a path with a slash at its end. */
async function* collect(entries) {
  let batch = [];
  const open = [...entries].reverse();
  while (open.length) {
    const entry = open.pop();
    const path = entry instanceof File ? entry.name : entry.fullPath.slice(1);
    try {
      if (entry instanceof File) batch.push({ file: entry, path });
      else if (entry.isFile) batch.push({ file: await new Promise((resolve, reject) => { entry.file(resolve, reject); }), path });
      else {
        const found = await inside(entry);
        if (!found.length) batch.push({ file: new File([], entry.name), path: `${path}/` });
        for (const one of found.reverse()) open.push(one);
      }
    } catch (error) {
      batch.push({ path, error: `The browser may not read it: ${error.message}` });
    }
    if (batch.length >= BATCH) {
      yield batch;
      batch = [];
    }
  }
  if (batch.length) yield batch;
}

/**
 * Calls `take` with batches of `{file, path}` for what is dropped anywhere on the page, or `refuse` if `may` does not allow it. Returns a
 * function that removes the listeners.
 */
export function whenDropped(may, take, refuse) {
  const files = (event) => event.dataTransfer?.types.includes('Files');
  let depth = 0;
  const mark = (change) => {
    depth = Math.max(0, depth + change);
    document.body.classList.toggle('dropping', depth > 0);
  };
  const listeners = {
    dragenter: (event) => { if (files(event) && may()) mark(1); },
    dragleave: (event) => { if (files(event) && may()) mark(-1); },
    dragover: (event) => { if (files(event)) event.preventDefault(); },
    drop: (event) => {
      if (!files(event)) return;
      event.preventDefault();
      mark(-Infinity);
      if (may()) take(collect(fromDrop(event.dataTransfer)));
      else refuse();
    },
  };
  for (const [type, listener] of Object.entries(listeners)) addEventListener(type, listener);
  return () => {
    for (const [type, listener] of Object.entries(listeners)) removeEventListener(type, listener);
  };
}
