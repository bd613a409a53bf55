/**
 * Sends the operations on conditional entries to the leader, in their order. They share one queue on each link with the renewals of locks
 * and the records of jobs. So the values that exceed a window wait here, where they delay neither (S14).
 */
import { ClusterError, kindOf, REGISTER_DEFAULTS, type RegisterOperation } from '@nest-cluster/protocol';
import { codeOf } from '../../support/unknown-value.js';
import type { WaitClock } from '../../support/wait-clock.js';
import type { Decided, Decisions } from '../../coordination/decisions.js';
import type { SharedLimits } from '../../node/warnings/shared-limits.js';
import { WriteWindow } from '../write-window.js';

/** One more operation may exceed it. */
const WINDOW_BYTES = 128 * 1_024;

export class EntryCalls {
  private readonly window: WriteWindow<'entry'>;
  /** The last operation has failed. No window applies then, or each operation would wait for the timeouts of all earlier ones. */
  private isFailing = false;
  private waiting = 0;

  constructor(
    private readonly decisions: Pick<Decisions, 'execute' | 'runtime'>,
    private readonly limits: Pick<SharedLimits, 'refused'>,
    timeoutMs: number,
    /** Keeps a blocked event loop out of the pace of the links. */
    private readonly clock?: WaitClock,
  ) {
    this.window = new WriteWindow(
      timeoutMs,
      () => (this.isFailing ? Infinity : WINDOW_BYTES),
      clock ?? decisions.runtime,
    );
  }

  /** `valueBytes`: the size of the value that the operation or its answer carries. */
  execute(operation: RegisterOperation, valueBytes: number): Promise<Decided> {
    if (this.waiting >= REGISTER_DEFAULTS.callsMax || this.window.isOverloaded('entry')) {
      this.limits.refused('registers');
      return Promise.reject(
        new ClusterError(
          'CLUSTER_BUSY',
          'this node starts calls on conditional entries faster than the links to the leader carry them; nothing was written',
        ),
      );
    }
    const place = this.window.enter('entry', operation.key.length + valueBytes);
    const allowsBestEffort = kindOf(operation.key) === 'rateLimits';
    return new Promise((resolve, reject) => {
      const send = (): void =>
        void this.decisions.execute(operation, undefined, { allowsBestEffort }).then(
          (decided) => {
            this.isFailing = false;
            place.leave();
            resolve(decided);
          },
          (error: unknown) => {
            this.isFailing = codeOf(error) !== 'CLUSTER_BUSY';
            place.leave();
            reject(error);
          },
        );
      if (place.granted === undefined && this.waiting === 0) return send();
      // An earlier operation may have its place, and not be sent yet.
      this.waiting++;
      this.clock?.beginWait();
      void (place.granted ?? Promise.resolve()).then(() => {
        this.waiting--;
        this.clock?.endWait();
        send();
      });
    });
  }
}
