/** R3: with disks, each counter goes on after the last recovery, beyond all that was acknowledged before. */
import type { Checker } from '../history/history.js';

export const r3: Checker = ({ profile, entries }) => {
  if (profile.disk === undefined) return [];
  const recovery = entries.findLastIndex(({ type }) => type === 'settled');
  const highest = new Map<string, { value: number; index: number }>();
  for (const [index, entry] of entries.entries())
    if (entry.type === 'counted' && entry.value > (highest.get(entry.key)?.value ?? 0))
      highest.set(entry.key, { value: entry.value, index });
  return [...highest]
    .filter(([, { index }]) => index < recovery)
    .map(([key, { value }]) => ({
      rule: 'R3',
      what: `${key} never got beyond ${value} after the last recovery`,
    }));
};
