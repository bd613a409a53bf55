/**
 * Keeps the calls of this process for one name in their order, even if the application does not await them (Q2). A wide call is one for
 * many names of a handler, or for a job. Calls for different names do not wait for each other.
 */
import { ClusterError, TransientMap } from '@nest-cluster/protocol';
import type { Runtime } from '../support/runtime.js';
import { codeOf } from '../support/unknown-value.js';
import type { StoreLimits } from '../options/cluster-options.js';
import { tooManyCalls } from './storing/indexed/transaction-calls.js';

/** Undefined if there is nothing to wait for. It resolves with true after a call that has failed in an outage. */
type Wait = Promise<unknown> | undefined;
/** Waits until earlier calls have let this name go, or all names. */
export type Earlier = (name?: string) => Wait;
/** Lets a name go while its wide call is under way. */
export type Release = (name: string, ended: Promise<unknown>) => Wait;

const OUTAGE = /UNAVAILABLE|NO_LEADER|NOT_READY|BUSY/;

/** The calls for one job or handler that are under way. */
interface Calls {
  /** The end of the last call for each name. */
  readonly names: TransientMap<string, Promise<unknown>>;
  readonly wide: Set<Earlier>;
}

export class CallOrder {
  private readonly methods = new TransientMap<string, Calls>();
  private pending = 0;

  constructor(
    private readonly limits: StoreLimits,
    private readonly runtime: Runtime,
  ) {}

  /** Makes a call for one name. Later calls do not wait for one that only reads. */
  run<Result>(method: string, name: string, call: () => Promise<Result>, onlyReads = false): Promise<Result> {
    const calls = this.methods.get(method) ?? { names: new TransientMap(), wide: new Set() };
    const last = calls.names.get(name);
    const result = this.follow(join([last, ...Array.from(calls.wide, (each) => each(name))]), call);
    if (onlyReads) return result;
    const forget = (): unknown => calls.names.get(name) === ended && calls.names.delete(name);
    const ended = this.watch(method, calls, last?.then(() => result) ?? result, forget);
    calls.names.set(name, ended);
    // The caller gets a promise of its own, so a rejection that it ignores is still unhandled.
    return result.then();
  }

  /** Begins a call at once, which asks `earlier` before it writes. Later calls wait for its end, unless `release` lets their name go. */
  runWide<Result>(
    method: string,
    call: (earlier: Earlier) => Promise<Result>,
    release?: Release,
  ): Promise<Result> {
    const calls = this.methods.get(method) ?? { names: new TransientMap(), wide: new Set() };
    const [names, wide] = [new Map(calls.names), [...calls.wide]];
    const result = call((name) =>
      join([...(name === undefined ? names.values() : [names.get(name)]), ...wide.map((each) => each(name))]),
    );
    const own: Earlier = (name) => (release && name !== undefined ? release(name, ended) : ended);
    const ended = this.watch(method, calls, result, () => calls.wide.delete(own));
    calls.wide.add(own);
    return result.then();
  }

  /** Waits for all calls that are under way. */
  awaitAll(): Wait {
    const all = this.methods.values();
    return join(all.flatMap(({ names, wide }) => [...names.values(), ...Array.from(wide, (each) => each())]));
  }

  /** Makes a call after this wait. Each earlier call has a deadline, and in an outage those must not add up. */
  async follow<Result>(earlier: Wait, call: () => Promise<Result>): Promise<Result> {
    const deadline = earlier && this.runtime.mono() + this.limits.writeTimeoutMs;
    earlier?.catch(() => undefined);
    if (this.pending >= this.limits.writesMax) throw tooManyCalls();
    this.pending++;
    try {
      if (deadline && (await earlier) === true && this.runtime.mono() >= deadline)
        throw new ClusterError('CLUSTER_BUSY', 'earlier calls have not ended in time; nothing was written');
      return await call();
    } finally {
      this.pending--;
    }
  }

  private watch(method: string, calls: Calls, work: Promise<unknown>, forget: () => void): Promise<boolean> {
    this.methods.set(method, calls);
    const end = (error?: unknown): boolean => {
      forget();
      if (calls.names.size + calls.wide.size === 0) this.methods.delete(method);
      return OUTAGE.test(codeOf(error) ?? '');
    };
    return work.then(() => end(), end);
  }
}

function join(waits: readonly Wait[]): Wait {
  const open = waits.filter((wait) => wait !== undefined);
  return open.length > 0 ? Promise.all(open).then((ends) => ends.includes(true)) : undefined;
}
