/** Options that are grouped: `leadership: provider` is short for `leadership: { provider }`. */
import type { ClusterOptions, LeadershipSettings } from './cluster-options.js';
import { hasMethod } from '../host/optional-package.js';

/** The options that a group can be replaced by, each with a method of its value. */
const SHORT_FORMS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  leadership: { provider: 'leadsUntil' },
  store: { engine: 'connectStore', disk: 'openDisk' },
};

/** The options of this group; whatever was given if they are no object. */
export function groupOf(options: object, group: string): unknown {
  const given: unknown = Reflect.get(options, group) ?? undefined;
  const [option] =
    Object.entries(SHORT_FORMS[group] ?? {}).find(([, method]) => hasMethod(given, method)) ?? [];
  return option === undefined ? given : { [option]: given };
}

/** The leadership options; those of a provider alone are `{ provider }`. */
export function leadershipSettings(options: ClusterOptions): LeadershipSettings {
  return groupOf(options, 'leadership') as LeadershipSettings;
}
