/** Tells all nodes that this node has a method, whether it takes runs of it, and whether those fail or wait. */
import { isDeepStrictEqual } from 'node:util';
import type { Instant, JobOffer } from '@nest-cluster/protocol';
import { isHandler, type JobSettings } from '../declaring/job-options.js';
import type { JobPlacement } from './job-placement.js';
import type { MethodHealth } from './method-health.js';

/** Minimum interval at which the offer follows the health and the waits of this node, in milliseconds. */
const ANNOUNCE_MS = 500;
const MINUTE_MS = 60_000;

export class OfferAnnouncer {
  private trouble: Partial<JobOffer> = {};
  private announceAt = 0;

  constructor(
    private readonly method: JobSettings & Pick<JobOffer, 'label' | 'source'>,
    private readonly placement: Pick<JobPlacement, 'offer'>,
    private readonly health: MethodHealth | undefined,
    private readonly findWaits: (
      now: number,
    ) => Pick<JobOffer, 'waitingSince' | 'waitsForKey' | 'hasRestingKey' | 'awaitedMs'>,
    private readonly findGivenUpAt: () => number | undefined,
  ) {}

  /** Returns true if the health or a wait has changed, so that the offer must be announced again. */
  updateTrouble({ mono, wall }: Instant): boolean {
    if (mono < this.announceAt) return false;
    this.announceAt = mono + ANNOUNCE_MS;
    this.health?.update();
    const all = {
      health: this.health?.current,
      givesUp: this.health?.current === 'failsAlone' && this.health.givesUp,
      rescued: this.health?.listRescued(),
      givenUpAt: isHandler(this.method) ? Math.floor((this.findGivenUpAt() ?? 0) / MINUTE_MS) * MINUTE_MS : 0,
      ...this.findWaits(wall),
    };
    const trouble = Object.fromEntries(Object.entries(all).filter(([, value]) => value));
    if (isDeepStrictEqual(trouble, this.trouble)) return false;
    this.trouble = trouble;
    return true;
  }

  /** A closed offer mentions the current runs, so that the other nodes choose who takes them over. */
  announceOffer(
    isOpen: boolean,
    runs: { readonly hasRuns: boolean; readonly stoodIn: boolean },
    times: Partial<JobOffer>,
  ): void {
    const { key, label, timing, isDisabled, source, formerKeys, concurrency, keepRunsMs } = this.method;
    const { expression = '', timeZone = '' } = timing ?? {};
    const otherwise = isDisabled ? 'disabled' : 'closed';
    const handsOver = !isOpen && runs.hasRuns && runs;
    const offer = { label, expression, timeZone, state: isOpen ? 'open' : otherwise, ...handsOver } as const;
    for (const former of formerKeys) this.placement.offer(former, { ...offer, isFormer: true });
    this.placement.offer(key, {
      ...offer,
      ...times,
      ...(isOpen && this.trouble),
      ...(source && { source }),
      ...(!timing && { concurrency }),
      ...(this.method.concurrencyKey && { hasKeys: true }),
      ...(keepRunsMs ? { keepRunsMs } : {}),
      ...(this.method.runsOnAny && !timing && { isSpread: true }),
      ...(this.method.listsFormerNames && { formerKeys }),
    });
  }
}
