/** A scheduled job on all nodes that is due every second. Some runs take longer. Checks its runs, and that it always continues (C4). */
import {
  isUp,
  Schedule,
  seededRandom,
  type createJob,
  type JobPlan,
  type NodeEvent,
  type Random,
} from '@nest-cluster/protocol';
import { pick } from '../settings.js';
import type { World } from '../world.js';
import { INTERVAL_MS, JobChecker } from './job-checker.js';
import { JobNode } from './job-node.js';
import type { RegisterNode } from './register-node.js';

const POLL_MS = 1_000;
/** Probability of a request for a manual run, per poll. */
const ASKS = 0.1;
/** Time without faults after which the job continues: so many milliseconds, and so many leases. */
const CONTINUED = { ms: 15_000, leases: 3 };
/** If the last tick is so far ahead of the clock, the job has to wait, in milliseconds. */
const AHEAD_MS = 2_000;

export class JobFleet {
  private readonly random: Random;
  private readonly plan: JobPlan;
  private readonly checker: JobChecker;
  private readonly nodes = new Map<RegisterNode, JobNode>();
  /** Since when there are no faults, while no run has begun since. */
  private healedAt: number | undefined;

  constructor(
    private readonly world: World,
    private readonly create: typeof createJob,
  ) {
    this.random = seededRandom(world.settings.seed ^ 0xc0);
    this.plan = planOf(this.random);
    this.checker = new JobChecker(this.plan.guarantee, (rule, what) => world.violate(rule, what));
    this.poll();
  }

  private get leader(): JobNode | undefined {
    return [...this.nodes.values()].find(({ leads }) => leads);
  }

  get isReached(): boolean {
    return this.healedAt === undefined;
  }

  started(node: RegisterNode): void {
    const { world, checker, random, plan, create } = this;
    const job = new JobNode(node, {
      createJob: create,
      plan,
      random,
      began: (run, missed) => {
        this.healedAt = undefined;
        checker.began(run, missed);
      },
      ended: (run, result) => checker.ended(run, result),
      foundDown: (incarnation) => checker.foundDown(incarnation),
      setBack: () => checker.setBack(),
      violation: (rule, what) => world.violate(rule, what),
    });
    this.nodes.set(node, job);
  }

  ended(node: RegisterNode): void {
    this.nodes.get(node)?.end();
    this.nodes.delete(node);
    this.checker.stopped(node.info.incarnation);
  }

  event(node: RegisterNode, { type }: NodeEvent): void {
    if (type !== 'leadershipAcquired' && type !== 'nodeDown') return;
    node.process.main.run(() => this.nodes.get(node)?.changed());
  }

  healed(): void {
    this.healedAt = this.world.scheduler.now;
  }

  startPhase(): void {
    this.checker.startPhase();
  }

  mayLose(): void {
    this.checker.mayLose();
  }

  private poll(): void {
    const { world, nodes } = this;
    for (const [node, job] of nodes) if (node.isResponsive) this.learnClock(node, job);
    if (this.random() < ASKS) this.askAtTick();
    this.checkProgress();
    world.scheduler.in(POLL_MS, () => this.poll());
  }

  /** The node asks another one for its wall clock. */
  private learnClock({ process }: RegisterNode, { clock }: JobNode): void {
    const other = pick([...this.nodes.keys()], this.random);
    const { conditions } = this.world;
    const [host, peer] = [process.host, other.process.host];
    const answers = other.isResponsive && conditions.passes(host, peer) && conditions.passes(peer, host);
    if (host === peer || !answers) return;
    const up = process.view().members.filter(isUp);
    const present = new Set(up.map(({ node }): string => node.incarnation));
    clock.learn(other.info.incarnation, peer.wall(), present, host.read());
  }

  /** A node requests a manual run at the time of the next tick, so that its write and the claim may conflict. */
  private askAtTick(): void {
    const { leader, random, world } = this;
    const asked = pick([...this.nodes.values()], random);
    if (leader === undefined) return;
    const waitMs = INTERVAL_MS - (leader.now % INTERVAL_MS);
    world.scheduler.in(waitMs + random() * 3, () => {
      if (asked.node.isResponsive) asked.ask();
    });
  }

  private checkProgress(): void {
    const { healedAt, world, leader } = this;
    if (healedAt === undefined) return;
    const upTo = leader?.known?.record.upTo ?? 0;
    // The clocks of most nodes were set back. The job waits until the time of its last tick.
    if (leader !== undefined && upTo > leader.now + AHEAD_MS) this.healedAt = undefined;
    const limitMs = CONTINUED.ms + CONTINUED.leases * world.settings.leadership.leaseMs;
    if (world.scheduler.now - healedAt > limitMs)
      world.violate('C4', `the job does not continue ${limitMs} ms after all faults have ended`);
  }
}

/** A tick in each second. The seed determines the options. */
function planOf(random: Random): JobPlan {
  const next = (after: number): number => (Math.floor(after / INTERVAL_MS) + 1) * INTERVAL_MS;
  return {
    expression: '* * * * * *',
    timeZone: 'UTC',
    missed: pick(['once', 'each', 'skip'], random),
    guarantee: pick(['atLeastOnce', 'atLeastOnce', 'atMostOnce'], random),
    // The checker of the schedules covers the limit. Here no tick may be given up.
    attempts: Infinity,
    schedule: new Schedule({ isHourly: true, next }, () => 0),
  };
}
