/** How quantities, times and names are written. */

const UNITS = ['KiB', 'MiB', 'GiB', 'TiB', 'PiB', 'EiB'];
const TENTHS = new Intl.NumberFormat('en', { minimumFractionDigits: 1, maximumFractionDigits: 1, roundingMode: 'halfEven', useGrouping: false });

/** `1234567` → `1.2 MiB`, exactly as in the texts of the machines (`base/records/src/size.rs`). */
export function bytes(count) {
  if (count === null || count === undefined) return '';
  if (Math.round(count) < 1024) return `${Math.round(count)} B`;
  let value = count / 1024;
  let unit = 0;
  while (value >= 1023.95 && unit < UNITS.length - 1) {
    value /= 1024;
    unit += 1;
  }
  return `${TENTHS.format(value)} ${UNITS[unit]}`;
}

/** `12345` → `12,345`; small fractions keep a digit. */
export function number(count) {
  return count > 0 && count < 9.95 && !Number.isInteger(count) ? count.toFixed(1) : Math.round(count).toLocaleString('en');
}

/** `1 file`, `12 files`. */
export function counted(count, one, many = `${one}s`) {
  return `${number(count)} ${count === 1 ? one : many}`;
}

/** `95` → `2 min`. */
export function span(seconds) {
  if (seconds < 90) return `${Math.max(1, Math.round(seconds))} s`;
  if (seconds < 5400) return `${Math.round(seconds / 60)} min`;
  if (seconds < 129600) return `${Math.round(seconds / 3600)} h`;
  return `${Math.round(seconds / 86400)} days`;
}

const TIME = new Intl.DateTimeFormat('en-GB', { hour: '2-digit', minute: '2-digit' });
const DAY = new Intl.DateTimeFormat('en-GB', { day: 'numeric', month: 'short', year: 'numeric' });

/** Hour and minute. */
export function clock(ms) {
  return TIME.format(new Date(ms));
}

/** The time if it is today, otherwise the date. */
export function when(ms) {
  if (!ms) return '';
  const date = new Date(ms);
  return date.toDateString() === new Date().toDateString() ? clock(ms) : DAY.format(date);
}

/** Day and time. */
export function moment(ms) {
  return ms ? `${DAY.format(new Date(ms))}, ${clock(ms)}` : '';
}

/**
 * Day and time, to the second.
 * @param {number} ms
 * @returns {string}
 */
export function second(ms) {
  return `${moment(ms)}:${String(new Date(ms).getSeconds()).padStart(2, '0')}`;
}

/** A name as a part of an address: each of its components is encoded, the slashes stay. */
export function encoded(name) {
  return name.split('/').map(encodeURIComponent).join('/');
}

/** `photos/2026/rome.jpg` → `rome.jpg`; `photos/2026/` → `2026`. */
export function last(name) {
  return name.replace(/\/$/, '').split('/').pop();
}

/** `photos/2026/rome.jpg` and `photos/2026/` → `photos/2026/` and `photos/`. */
export function parent(name) {
  return name.slice(0, name.replace(/\/$/, '').lastIndexOf('/') + 1);
}

/** The kind of a file, by what the cluster says or by how its name ends: image, audio, video, text, pdf or file. */
export function kind(file) {
  const type = file.type ?? '';
  if (type === 'application/pdf') return 'pdf';
  if (type === 'image/svg+xml') return 'text';
  const [group] = type.split('/');
  if (['image', 'audio', 'video', 'text'].includes(group)) return group;
  if (/json|xml|javascript|yaml|toml/.test(type)) return 'text';
  return /\.(md|txt|log|csv|json|ya?ml|toml|ini|conf|sh|py|rs|c|h|cpp|js|ts|css|html?|xml|sql|tex)$/i.test(file.name) ? 'text' : 'file';
}
