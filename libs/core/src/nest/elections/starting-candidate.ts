/**
 * A node takes no jobs until its bootstrap hooks have ended, and they may never end. It therefore leaves each election to a started
 * candidate (L7). Without one it leads, because its hooks may need a leader (N10). A node that holds its work does the same for as
 * long as it runs (R9).
 */
import { Inject, Injectable } from '@nestjs/common';
import type { NodeInfo } from '@nest-cluster/protocol';
import type { Cancel, Runtime } from '../../ports/runtime.js';
import type { ClusterLeadership } from '../leadership/cluster-leadership.js';
import type { Leadership } from '../leadership/leadership.js';
import { otherCandidates } from '../leadership/rank.js';
import { WorkHold } from '../leadership/work-hold.js';
import { LocalNode } from '../node/local-node.js';
import type { RunningNode } from '../node/node-part.js';
import { TextLogger } from '../text-logger.js';
import { OWN_LEADERSHIP, RUNTIME } from '../tokens.js';
import { LeaderOffers } from './leader-offers.js';

const REVIEW_MS = 250;
/** Nodes that start together end their hooks at different times, which should not change the leader. In milliseconds. */
const PATIENCE_MS = 2_000;
/** The patience doubles up to this while no other node takes the lease, for example because none has a vote. In milliseconds. */
const PATIENCE_MAX_MS = 64_000;
/**
 * A hook may wait for leader work, such as a migration. That work gets this long before it is aborted, in milliseconds. Other nodes run
 * the jobs meanwhile.
 */
const WORK_MS = 3_600_000;

interface Overstay {
  /** Monotonic time since which this node leads beside a started candidate. */
  since: number | undefined;
  /** Monotonic time at which its leader work was last seen. A hook may do such work in several steps. */
  workedAt: number;
  patienceMs: number;
}

@Injectable()
export class StartingCandidate {
  private readonly logger = new TextLogger('ClusterLeadership');
  private readonly overstays = new Map<Leadership, Overstay>();
  private timer: Cancel | undefined;

  constructor(
    @Inject(OWN_LEADERSHIP) private readonly leadership: ClusterLeadership,
    @Inject(LeaderOffers) private readonly offers: LeaderOffers,
    @Inject(WorkHold) private readonly hold: WorkHold,
    @Inject(LocalNode) node: LocalNode,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    node.register('starting candidate', {
      enter: (_self, running) => (node.isOpen && !leadership.holdsWork) || this.reviewLater(running),
      opened: () => {
        if (!leadership.holdsWork) this.stop();
      },
      release: () => this.stop(),
    });
  }

  private reviewLater(running: RunningNode): void {
    this.timer = this.runtime.background(REVIEW_MS, () => {
      this.reviewLater(running);
      this.review(running);
    });
  }

  private review(running: RunningNode): void {
    const { leadership, offers } = this;
    const started = otherCandidates(running).filter(
      (node) => !running.data.bus.isStarting(node) && !this.hold.holdsWork(node.incarnation),
    );
    leadership.deferToOthers(started.length > 0);
    this.reviewTerm(leadership, started[0]);
    for (const [name, election] of leadership.entered)
      this.reviewTerm(
        election,
        started.find(({ incarnation }) => offers.mayBeCandidate(incarnation, name)),
      );
  }

  private reviewTerm(election: Leadership, started: NodeInfo | undefined): void {
    if (election.leader !== null && !election.isLastLeader) return void this.overstays.delete(election);
    const overstay = this.overstays.get(election) ?? {
      since: undefined,
      workedAt: 0,
      patienceMs: PATIENCE_MS,
    };
    this.overstays.set(election, overstay);
    if (started === undefined || !election.hasLease) return void (overstay.since = undefined);
    const now = this.runtime.mono();
    overstay.since ??= now;
    if (election.isWorking) overstay.workedAt = now;
    const idleSince = Math.max(overstay.since, overstay.workedAt);
    if (now < Math.min(idleSince + overstay.patienceMs, overstay.since + WORK_MS)) return;
    overstay.patienceMs = Math.min(2 * overstay.patienceMs, PATIENCE_MAX_MS);
    const why = `because ${election.holdsWork ? 'it holds its work' : 'its bootstrap hooks still run'} and ${started.name} has started`;
    if (election.isWorking)
      this.logger.warn(
        `this node aborts its leader work after an hour, ${why}; move longer work under a lock, or out of the hooks`,
      );
    else this.logger.log(`this node steps down, ${why}`);
    election.stepDown();
  }

  private stop(): void {
    this.timer?.();
    this.overstays.clear();
    this.leadership.deferToOthers(false);
  }
}
