/** Reads whether the application has passed a signal on. */

/** Nothing public shows that `AbortSignal.any()` has combined a signal. */
export function isCombined(signal: AbortSignal): boolean {
  return Object.getOwnPropertySymbols(signal).some(
    (key) => key.description === 'kDependantSignals' && Reflect.get(signal, key) !== undefined,
  );
}

/** Bun does, and so may a later Node. A repeated run is then better than one that has stopped early and counts as done. */
export function hidesCombinedSignals(): boolean {
  const { signal } = new AbortController();
  AbortSignal.any([signal]);
  return !isCombined(signal);
}
