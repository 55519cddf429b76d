/**
 * Makes a double click or tap on a button count once. The second would otherwise hit whatever the first has put there: the next row's
 * button, the next question, or the backdrop of a new dialog. A button with `data-repeatable` is exempt.
 */

/** For how long after a click another one at the same place is ignored, in ms. */
const REPEAT_MS = 500;

/** How far that place reaches, in pixels. The shield in style.css covers it. */
const REACH_PX = 24;

/** Installs the guard for the whole window. */
export function guardClicks() {
  const root = document.documentElement;
  let place = { x: 0, y: 0 };
  let timer = 0;
  let isRepeat = false;

  // The shield lets hit tests, such as those of automated browsers, see that nothing can be clicked there.
  /** @param {MouseEvent} click */
  const raiseShield = ({ clientX: x, clientY: y }) => {
    place = { x, y };
    root.style.setProperty('--shield-x', `${x}px`);
    root.style.setProperty('--shield-y', `${y}px`);
    root.classList.add('shielded');
    clearTimeout(timer);
    timer = setTimeout(() => root.classList.remove('shielded'), REPEAT_MS);
  };

  // The press decides, because the release may come after the shield has gone.
  addEventListener('pointerdown', ({ clientX, clientY }) => {
    const distance = Math.max(Math.abs(clientX - place.x), Math.abs(clientY - place.y));
    isRepeat = root.classList.contains('shielded') && distance < REACH_PX;
  }, { capture: true });

  // The focus stays where the first click has put it.
  addEventListener('mousedown', (event) => { if (isRepeat) event.preventDefault(); }, { capture: true });

  addEventListener('click', (event) => {
    // Keys and scripts click without a pointer.
    if (event.detail === 0) return;
    if (isRepeat) {
      event.preventDefault();
      event.stopPropagation();
    } else if (event.target instanceof Element && event.target.closest('button:not([data-repeatable]), a.button')) {
      raiseShield(event);
    }
    isRepeat = false;
  }, { capture: true });
}
