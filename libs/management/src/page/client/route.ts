/** The address holds the view and its filters, as in `#/jobs?state=failed`, so a link or a reload shows the same. */
export const VIEWS = ['overview', 'nodes', 'jobs', 'runs', 'store', 'locks', 'events'] as const;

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
  return `#/${view}${queryOf(parameters)}`;
}

/** With its question mark. Empty values are left out. */
export function queryOf(parameters: Readonly<Record<string, string>>): string {
  const query = String(new URLSearchParams(Object.entries(parameters).filter(([, value]) => value !== '')));
  return query && `?${query}`;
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

function readParameters(): URLSearchParams {
  return new URLSearchParams(/\?(.*)/.exec(location.hash)?.[1]);
}
