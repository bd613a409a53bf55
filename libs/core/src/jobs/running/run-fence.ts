/**
 * Refuses the writes of a run once a later attempt of its tick has begun (X8). A node that was paused or cut off has not seen that
 * attempt, so its run reads the record before it writes.
 */
import { ClusterError, hasLaterAttempt, showsLaterAttempt } from '@nest-cluster/protocol';
import type { Fence } from '../../leadership/current-work.js';
import { idOf } from '../storing/keys-and-encoding.js';
import type { Effect, JobParts } from './job-parts.js';
import type { JobRun } from './job-run.js';
import type { RunOwners } from './run-owners.js';

/** The scheduler has a step in each second, so a longer gap is a pause of the process. In milliseconds. */
const PAUSE_MS = 2_000;
/** One read of the record serves the writes of so many milliseconds. */
const CONFIRMED_MS = 1_000;

export class RunFences {
  private awakeAt = 0;
  private pauses = 0;

  constructor(
    private readonly parts: Pick<JobParts, 'records' | 'runtime'>,
    private readonly owners: RunOwners,
  ) {}

  noteAwake(mono: number): void {
    if (mono > this.awakeAt + PAUSE_MS) this.pauses++;
    this.awakeAt = mono;
  }

  createFence(run: JobRun, { name: key, run: claim, record: claimed }: Effect<'run'>): Fence {
    const { records, runtime } = this.parts;
    let pauses = this.countPauses();
    let hasSuccessor = false;
    let reading: Promise<void> | undefined;
    let read: { readonly at: number; readonly failure?: unknown } | undefined;
    const isInDoubt = (): boolean => run.mayBeRepeated || this.countPauses() > pauses;
    const isRead = (): boolean => read !== undefined && runtime.mono() < read.at + CONFIRMED_MS;
    const readRecord = async (): Promise<void> => {
      const seen = this.countPauses();
      try {
        const current = await records.readCurrent(key);
        hasSuccessor ||= hasLaterAttempt(current?.record, claimed, claim);
        pauses = seen;
        read = { at: runtime.mono() };
      } catch (failure) {
        // A mesh reads through its leader. Without one, a node of the majority has the latest record itself.
        read = { at: runtime.mono(), ...(!this.owners.reachesQuorum() && { failure }) };
      }
    };
    return {
      isInDoubt,
      confirm: () => {
        if (hasSuccessor || !isInDoubt() || isRead()) return reading;
        return (reading ??= readRecord().finally(() => (reading = undefined)));
      },
      check: () => {
        const known = records.readable(key);
        hasSuccessor ||= known !== undefined && showsLaterAttempt(known, claim);
        if (hasSuccessor)
          throw new ClusterError(
            'CLUSTER_STOPPED',
            `nothing was written, because a later attempt has taken over this run of ${idOf(key)}`,
          );
        if (read?.failure && isRead()) throw read.failure;
      },
    };
  }

  /** Includes a pause that has only just ended. */
  private countPauses(): number {
    return this.pauses + Number(this.parts.runtime.mono() > this.awakeAt + PAUSE_MS);
  }
}
