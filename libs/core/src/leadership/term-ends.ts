/** Tells the log why a term has ended. */
import type { LossReason } from '@nest-cluster/protocol';

const CAUSES: Readonly<Record<LossReason, string>> = {
  expired: 'its lease was not renewed in time, as when the engine or the other nodes answer late',
  steppedDown: 'the voters have changed, or a later term has begun',
  leaving: 'it leaves',
  clockJump: 'its clock has jumped, or its machine has slept',
  nameTaken: 'another process has its name',
  leaseTaken: 'another node holds the lease',
  controlPlaneFailed: 'its control plane has failed',
  providerFailed: 'the system that keeps the lease has not answered',
};

/** Timers are often late by less, in milliseconds. */
const BLOCK_MIN_MS = 100;

/** `why`: the reason for which this node has ended the term by itself. `blockedMs`: how late it has looked at its lease. */
export function describeEnd(reason: LossReason, why: string | undefined, blockedMs: number): string {
  const cause =
    reason === 'expired' && blockedMs >= BLOCK_MIN_MS
      ? `its event loop was blocked, or its process paused, for ${Math.floor(blockedMs)} ms or more`
      : CAUSES[reason];
  return `${reason}, because ${why ?? cause}`;
}
