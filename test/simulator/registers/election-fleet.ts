/**
 * The elections by name of all processes. Checks that at most one node leads each of them (L1), that tokens grow (L3), and that each
 * has a leader soon after the end of all faults (L6).
 */
import { isHeld, type Random } from '@nest-cluster/protocol';
import type { World } from '../world.js';
import { ElectionNode } from './election-node.js';
import { OpenElections } from './open-elections.js';
import type { RegisterImplementation } from './register-implementation.js';
import type { RegisterNode } from './register-node.js';

const NAMES = ['a', 'b', 'c'] as const;
const POLL_MS = 20;
/** Duration of a session, in leases. As in the product. */
const LEASES = 3;
/** Time without faults after which each election has a leader: so many milliseconds, and so many sessions. */
const LED = { ms: 15_000, sessions: 2.5 };
/** Probability that a run waits after a phase until all elections are led. This takes time in which nothing else is tested. */
const WAITS = 0.2;
/** Probability that a leader steps down, per poll. */
const STEPS_DOWN = 0.002;

export class ElectionFleet {
  private readonly nodes = new Map<RegisterNode, ElectionNode>();
  /** The highest token of each election. */
  private readonly tokens = new Map<string, number>();
  /** Since when there are no faults. */
  private healedAt: number | undefined;
  private readonly open: OpenElections | undefined;

  constructor(
    private readonly world: World,
    private readonly random: Random,
    private readonly implementation: RegisterImplementation,
  ) {
    if (world.settings.owners) this.open = new OpenElections(world, random);
    this.poll();
  }

  private get ttlMs(): number {
    return LEASES * this.world.settings.leadership.leaseMs;
  }

  get isReached(): boolean {
    return this.healedAt === undefined;
  }

  started(node: RegisterNode): void {
    const { world, random, implementation, open } = this;
    const elections = new ElectionNode(node, {
      rank: open && ((election) => open.rank(node.name, election)),
      createElections: implementation.createElections,
      names: NAMES,
      ttlMs: this.ttlMs,
      random,
      acquired: (by, election, token) => this.acquired(by, election, token),
      violation: (rule, what) => world.violate(rule, what),
    });
    this.nodes.set(node, elections);
    open?.started(elections);
  }

  ended(node: RegisterNode): void {
    const elections = this.nodes.get(node);
    if (elections) this.open?.ended(elections);
    elections?.end();
    this.nodes.delete(node);
  }

  healed(): void {
    if (this.random() < WAITS) this.healedAt = this.world.scheduler.now;
  }

  /** Replicas have forgotten the tokens, and wall clocks differ. */
  mayLose(): void {
    this.tokens.clear();
  }

  private acquired({ node }: ElectionNode, election: string, token: number): void {
    const before = this.tokens.get(election) ?? 0;
    if (token <= before)
      this.world.violate('L3', `${node.name} leads ${election} with token ${token}, after ${before}`);
    this.tokens.set(election, token);
    this.check();
  }

  private poll(): void {
    for (const [{ process, isResponsive }, elections] of this.nodes) {
      if (process.leaving) elections.leave();
      else if (isResponsive && this.random() < STEPS_DOWN) elections.stepDown(NAMES[0]);
    }
    this.check();
    this.world.scheduler.in(POLL_MS, () => this.poll());
  }

  private check(): void {
    const { world, healedAt } = this;
    this.open?.check();
    const ledMs = LED.ms + LED.sessions * this.ttlMs;
    let led = 0;
    for (const name of NAMES) {
      const leaders = [...this.nodes].filter(
        ([{ process }, { machine }]) =>
          !process.ended && !process.halted && isHeld(machine.lease(name), process.host.read()),
      );
      if (leaders.length > 1)
        world.violate('L1', `${leaders.map(([node]) => node.name).join(' and ')} lead the election ${name}`);
      led += Math.min(leaders.length, 1);
    }
    if (led === NAMES.length) this.healedAt = undefined;
    else if (healedAt !== undefined && world.scheduler.now - healedAt > ledMs)
      world.violate('L6', `an election has no leader ${ledMs} ms after all faults have ended`);
  }
}
