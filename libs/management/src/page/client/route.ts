/** The address holds the view and its filters, as in `#/jobs?state=failed`, so a link or a reload shows the same. */
import { field, part, show } from './dom.js';

const VIEWS = ['overview', 'nodes', 'jobs', 'runs', 'store', 'locks', 'events'] as const;
/** Time between the last typed character and the search, in milliseconds. */
const TYPING_MS = 200;

export type View = (typeof VIEWS)[number];

export function currentView(): View {
  const [, name] = /^#\/?(\w+)/.exec(location.hash) ?? [];
  return VIEWS.find((view) => view === name) ?? 'overview';
}

/** Empty if the address lacks it. */
export function parameterOf(name: string): string {
  return readParameters().get(name) ?? '';
}

export function addressOf(view: View, parameters: Readonly<Record<string, string>> = {}): string {
  const query = String(new URLSearchParams(Object.entries(parameters).filter(([, value]) => value !== '')));
  return `#/${view}${query && `?${query}`}`;
}

/** With `replaceState`, the Back button skips the change. */
export function setParameters(
  changes: Readonly<Record<string, string>>,
  how: 'pushState' | 'replaceState' = 'pushState',
): void {
  const address = addressOf(currentView(), { ...Object.fromEntries(readParameters()), ...changes });
  if (address === location.hash) return;
  history[how](null, '', address);
  dispatchEvent(new Event('hashchange'));
}

export function onRoute(listener: () => void): void {
  addEventListener('hashchange', listener);
}

/** Keeps a text field and a parameter of its view equal. */
export function bindField(id: string, view: View, name: string): void {
  const input = field(id);
  let typing: number | undefined;
  const fill = (): void => {
    if (typing === undefined && currentView() === view) input.value = parameterOf(name);
  };
  const apply = (): void => {
    if (typing === undefined) return;
    clearTimeout(typing);
    typing = undefined;
    if (currentView() === view) setParameters({ [name]: input.value }, 'replaceState');
  };
  input.addEventListener('input', () => {
    clearTimeout(typing);
    typing = setTimeout(apply, TYPING_MS);
  });
  input.addEventListener('change', apply);
  onRoute(fill);
  fill();
}

export function showView(): void {
  const current = currentView();
  if (part(`to-${current}`).getAttribute('aria-current') === 'page') return;
  for (const view of VIEWS)
    part(`to-${view}`).setAttribute('aria-current', view === current ? 'page' : 'false');
  for (const each of document.querySelectorAll<HTMLElement>('[data-view]'))
    show(each, each.matches(`[data-view~=${current}]`));
  scrollTo(0, 0);
}

function readParameters(): URLSearchParams {
  return new URLSearchParams(/\?(.*)/.exec(location.hash)?.[1]);
}
