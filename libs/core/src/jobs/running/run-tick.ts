/** What the method of a job or a handler receives for a run. */
import { definitionOfRun, type CronRecord, type StoredRun } from '@nest-cluster/protocol';
import type { LeaderWork } from '../../leadership/leader-term.js';
import { ClusterTick } from '../declaring/tick-and-events.js';
import { dataOf, idOf } from '../storing/keys-and-encoding.js';

type RunWork = LeaderWork & { readonly run: { hasGivenSignal: boolean } };

const WORK = Symbol('work');
const PLACEHOLDER = new AbortController().signal;
/** The work makes its signal only when that is read. This is a property of the tick itself, so a copy has the signal too. */
const LAZY_SIGNAL: PropertyDescriptor = {
  get(this: { readonly [WORK]: RunWork }): AbortSignal {
    this[WORK].run.hasGivenSignal = true;
    return this[WORK].signal;
  },
  set(this: object, value: unknown): void {
    Object.defineProperty(this, 'signal', { value, writable: true });
  },
};

/** `method` and `key`: the keys of the method and of the record. */
export function createTick(
  method: string,
  key: string,
  record: CronRecord,
  run: StoredRun,
  work: RunWork,
): ClusterTick {
  const { scheduledAt, missed, attempt, isManual } = run;
  const token = Math.max(work.token, record.token ?? 0);
  const schedule = record.definition && {
    name: key.slice(method.length + 1),
    data: dataOf({ definition: definitionOfRun(record) }),
  };
  const tick = new ClusterTick(
    idOf(method),
    scheduledAt,
    missed,
    attempt,
    isManual,
    token,
    PLACEHOLDER,
    schedule,
    idOf(key),
  );
  return Object.defineProperty(Object.defineProperty(tick, WORK, { value: work }), 'signal', LAZY_SIGNAL);
}
