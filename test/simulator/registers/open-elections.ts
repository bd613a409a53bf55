/**
 * Opens, closes and moves elections on all processes, and checks that at most one node leads each (L1, L21). The registers alone must keep
 * the leaders apart, so a node may hear of each change late, a name may be opened again at any time, and a node may enter one by itself,
 * as one of 0.9.0 does.
 */
import { isHeld, type Random } from '@nest-cluster/protocol';
import { pick } from '../settings.js';
import type { World } from '../world.js';
import type { ElectionNode } from './election-node.js';

const OPEN_MAX = 6;
/** So many names stay open and in place through most faults, and are disturbed with this probability. */
const OLD = 3;
const DISTURBS_OLD = 0.03;
/** So many of the last names may be opened again. */
const REOPENED = 12;
/** Mean time between two acts, in milliseconds. */
const PACE_MS = 150;
/** Probability that a node hears of a change late, and the maximum time for that in milliseconds. */
const LATE = 0.1;
const LATE_MS = 3_000;
const SOON_MS = 5;
/** Probability that a node enters an opened name by itself. */
const BY_ITSELF = 0.03;

export class OpenElections {
  /** The open names, with the name of the node that goes first. */
  private readonly heirs = new Map<string, string>();
  /** The names that each node has entered. */
  private readonly entered = new Map<ElectionNode, Set<string>>();
  private count = 0;

  constructor(
    private readonly world: World,
    private readonly random: Random,
  ) {
    this.actLater();
  }

  rank(node: string, name: string): number | undefined {
    const heir = this.heirs.get(name);
    return heir === undefined ? undefined : heir === node ? -1 : 2;
  }

  started(node: ElectionNode): void {
    this.entered.set(node, new Set());
    for (const name of this.heirs.keys()) this.tell(node, name);
  }

  ended(node: ElectionNode): void {
    this.entered.delete(node);
  }

  check(): void {
    const leaders = new Map<string, string>();
    for (const [{ node, machine }, names] of this.entered) {
      const { process } = node;
      if (process.ended || process.halted) continue;
      for (const name of names) {
        if (!isHeld(machine.lease(name), process.host.read())) continue;
        const other = leaders.get(name);
        if (other !== undefined)
          this.world.violate('L21', `${other} and ${node.name} lead the open election ${name}`);
        leaders.set(name, node.name);
      }
    }
  }

  private actLater(): void {
    this.world.scheduler.in(-PACE_MS * Math.log(1 - this.random()), () => {
      if (this.entered.size > 0) this.act();
      this.actLater();
    });
  }

  private act(): void {
    const { random, heirs } = this;
    const nodes = [...this.entered.keys()];
    const [known, heir] = [
      pick([...heirs.keys()].slice(random() < DISTURBS_OLD ? 0 : OLD), random),
      pick(nodes, random).node.name,
    ];
    const isFull = heirs.size >= OPEN_MAX;
    if (isFull && random() < 0.8) {
      heirs.set(known, heir);
      for (const node of nodes) if (node.node.isResponsive && random() < 0.3) node.stepDown(known);
      return;
    }
    const earlier = Math.max(0, this.count - Math.floor(random() * REOPENED));
    const name = isFull ? known : `open-${random() < 0.3 ? earlier : ++this.count}`;
    if (isFull) heirs.delete(name);
    else heirs.set(name, heir);
    for (const node of nodes) this.tell(node, name);
  }

  private tell(node: ElectionNode, name: string): void {
    const { random } = this;
    node.node.process.main.thread.after(random() * (random() < LATE ? LATE_MS : SOON_MS), () => {
      const names = this.entered.get(node);
      if (names === undefined || names.has(name) === this.heirs.has(name)) return;
      if (names.delete(name)) return node.exit(name);
      names.add(name);
      node.enter(name, random() < BY_ITSELF ? undefined : random() < 0.9 ? 'candidate' : 'follower');
    });
  }
}
