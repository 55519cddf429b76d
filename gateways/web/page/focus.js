/** Keeps the keyboard's place in a `LiveSection`, whose controls a redraw replaces. */

const FOCUSABLE = 'a[href], button, input, select, textarea, summary, [tabindex]';

/**
 * Notes which control has the focus. If the focus is lost later, the returned function gives it to the control of the same name, or else
 * to its section.
 * @returns {() => void}
 */
export function rememberFocus() {
  const focused = document.activeElement;
  const section = focused?.closest('[data-live]');
  if (!focused || !(section instanceof HTMLElement)) return () => {};
  return () => {
    if (document.activeElement !== document.body) return;
    const successor = [...section.querySelectorAll(FOCUSABLE)].find((control) => identify(control) === identify(focused));
    if (successor instanceof HTMLElement) {
      successor.focus({ preventScroll: true });
      return;
    }
    section.tabIndex = -1;
    section.focus({ preventScroll: true });
  };
}

/**
 * What a control is called, which outlasts a redraw.
 * @param {Element} control
 */
export function identify(control) {
  return control.getAttribute('aria-label') ?? (control.querySelector(':scope > summary') ?? control).textContent;
}
