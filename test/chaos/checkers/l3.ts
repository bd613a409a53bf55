/**
 * L3: each term has a unique token that is larger than those of all earlier terms. If more voters lost their
 * memory at one time than a quorum tolerates, this depends on the wall clocks. The rule is then not checked
 * for histories that changed them.
 */
import { at, type Checker, type History } from '../history/history.js';
import { termsOf } from '../history/terms.js';

export const l3: Checker = (history) => {
  if (history.profile.voters === 'none') return [];
  const terms = termsOf(history);
  const isClockSet = history.of('clockStep').length > 0;
  return terms.flatMap((one, index) =>
    terms
      .slice(index + 1)
      .filter((other) => other.node !== one.node || other.token !== one.token)
      .filter((other) =>
        other.token === one.token
          ? other.node !== one.node
          : one.to < other.since &&
            other.token < one.token &&
            !(isClockSet && isForgotten(history, one.since, other.until)),
      )
      .map((other) => ({
        rule: 'L3',
        what: `${other.node} leads with token ${other.token} from ${at(history, other.since)}, after ${one.node} with ${one.token} from ${at(history, one.since)}`,
      })),
  );
};

/** So many voters were restarted meanwhile that none may remember the earlier term. */
function isForgotten(history: History, from: number, to: number): boolean {
  if (history.profile.disk !== undefined) return false;
  const hosts = new Set(
    history.of('ended').flatMap(({ host, t0 }) => (t0 >= from && t0 <= to ? [host] : [])),
  );
  return hosts.size > history.profile.hosts - history.quorum;
}
