/** Adds the bus to a run. After each fault, all nodes must reach each other and the leader, and all earlier requests must end. */
import type { NodeEvent } from '@nest-cluster/protocol';
import type { Checker } from '../checker.js';
import { HOP_MS } from '../data-links.js';
import { Network } from '../network.js';
import type { Process } from '../process.js';
import { between, shuffledProcesses, type Scenario } from '../scenario.js';
import { pick } from '../settings.js';
import type { StoreRun } from '../store/store-run.js';
import type { World } from '../world.js';
import { BusChecker } from './bus-checker.js';
import { BusNode, type BusImplementation } from './bus-node.js';

/** Mean time between two acts of one node, in milliseconds. */
const PACE_MS = 300;
const RECOVERY_MS = 60_000;

export class BusRun implements StoreRun, Checker {
  longestMs = 0;
  readonly scenarios: readonly Scenario[] = [
    { name: 'brokenLinks', weight: 6, run: () => this.breakLinks() },
  ];
  private readonly nodes = new Map<Process, BusNode>();
  private readonly checker: BusChecker;
  private readonly network: Network;
  private healing: { readonly since: number; readonly lastId: number } | undefined;

  constructor(
    private readonly world: World,
    private readonly parts: BusImplementation,
  ) {
    this.checker = new BusChecker(world);
    this.network = new Network(world.scheduler, world.conditions, true);
    world.checkers.all.push(this);
    this.act();
  }

  get isReached(): boolean {
    return this.healing === undefined;
  }

  applies(): boolean {
    return true;
  }

  /** The clients never pause. */
  begin(): void {}

  started(process: Process): void {
    this.nodes.set(process, new BusNode(process, this.parts, this.checker, this.world, this.network));
  }

  ended(process: Process): void {
    this.nodes.get(process)?.end();
    this.nodes.delete(process);
  }

  event(process: Process, event: NodeEvent): void {
    this.world.scheduler.in(HOP_MS, () => process.main.run(() => this.nodes.get(process)?.event(event)));
  }

  healed(): void {
    for (const { links } of this.nodes.values()) links.drainAll();
    this.healing = { since: this.world.scheduler.now, lastId: this.checker.lastId };
  }

  private act(): void {
    const { world, nodes } = this;
    const node = pick([...nodes.values()], world.random);
    if (node?.process.main.thread.halted === false) node.process.main.run(() => node.act());
    this.review();
    world.scheduler.in((2 * PACE_MS * world.random()) / (nodes.size || 1), () => this.act());
  }

  private review(): void {
    if (this.healing === undefined) return;
    const { since, lastId } = this.healing;
    const ms = this.world.scheduler.now - since;
    this.longestMs = Math.max(this.longestMs, ms);
    for (const [{ info }, node] of this.nodes) {
      const rule = this.unmetRule(node, lastId);
      if (rule === undefined) continue;
      if (ms > RECOVERY_MS)
        this.world.violate(rule, `the bus of ${info.name} has not recovered after ${RECOVERY_MS} ms`);
      return;
    }
    this.healing = undefined;
    this.checker.checkReports();
  }

  private unmetRule({ process, pending, lastLed }: BusNode, lastId: number): string | undefined {
    const all = [...this.nodes.keys()];
    if (
      all.some(({ info }) => this.checker.lastDelivered(process.info.incarnation, info.incarnation) <= lastId)
    )
      return 'B1';
    if ([...pending.keys()].some((id) => id <= lastId)) return 'B2';
    return lastLed <= lastId && all.some((other) => other.isLeader()) ? 'B3' : undefined;
  }

  private *breakLinks(): Generator<number, void> {
    const { world } = this;
    for (let round = 0; round < 20; round++) {
      const [from, to] = shuffledProcesses(world);
      const links = from && this.nodes.get(from)?.links;
      if (to && world.random() < 0.5) links?.reset(to.info.incarnation);
      else if (from && to) {
        this.checker.congested.add(from.info.incarnation);
        links?.congest(to.info.incarnation, true);
      }
      world.disturbed('a data link breaks or fills up');
      yield between(world, 0, 1_000);
    }
  }
}
