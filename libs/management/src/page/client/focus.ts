/**
 * Keeps the keyboard in its place. A closed dialog returns the focus to its opener. If the focused element goes, the surrounding part of the
 * page gets the focus.
 */
export function keepFocus(): void {
  let focused: HTMLElement | undefined;
  /** The last focused element outside of a dialog, and the parts around it. */
  let places: HTMLElement[] = [];

  document.addEventListener('focusin', ({ target }) => {
    if (!(target instanceof HTMLElement)) return;
    focused = target;
    if (target.closest('dialog')) return;
    places = [];
    for (
      let place: HTMLElement | null | undefined = target;
      place;
      place = place.parentElement?.closest('section, main')
    )
      places.push(place);
  });

  new MutationObserver((changes) => {
    const last = focused;
    if (last === undefined || (document.activeElement !== last && document.activeElement !== document.body))
      return;
    // An element also loses the focus when its list is sorted.
    const wasMoved = changes.some(({ removedNodes }) =>
      [...removedNodes].some((node) => node.contains(last)),
    );
    if (wasMoved || !takesFocus(last))
      (places.find(takesFocus) ?? document.querySelector('main'))?.focus({ preventScroll: true });
  }).observe(document.body, {
    subtree: true,
    childList: true,
    attributeFilter: ['hidden', 'disabled', 'class'],
  });
}

function takesFocus(element: HTMLElement): boolean {
  return element.checkVisibility() && !element.matches(':disabled');
}
