/** Tells the log why a term has ended. */
import type { LossReason } from '@nest-cluster/protocol';

const CAUSES: Readonly<Record<LossReason, string>> = {
  expired: 'its lease was not renewed in time',
  steppedDown: 'the voters have changed, or a later term has begun',
  leaving: 'it leaves',
  clockJump: 'its clock has jumped, or its machine has slept',
  nameTaken: 'another process has its name',
  leaseTaken: 'another node holds the lease',
  controlPlaneFailed: 'its control plane has failed',
  providerFailed: 'the system that keeps the lease has not answered',
};

/** `why`: the reason for which this node has ended the term by itself. */
export function describeEnd(reason: LossReason, why: string | undefined): string {
  return `${reason}, because ${why ?? CAUSES[reason]}`;
}
