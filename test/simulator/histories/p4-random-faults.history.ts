// Manual recovery with random choices, cuts, pauses and restarts.
import { seededRandom } from '@nest-cluster/protocol';
import type { History } from '../index.js';
import { expectOver, firstSeeds, history, meet, parted } from './steps.js';

const NODES = 'abcde';
/** Longer than a decision and a short cut together. */
const EXPIRED_MS = 20_000;
const PAUSE_MS_MAX = 30_000;

class Faults {
  readonly steps: string[] = [];
  private readonly random: () => number;
  private groups = [NODES];

  constructor(
    private readonly h: History,
    seed: number,
  ) {
    this.random = seededRandom(seed);
  }

  pick<T>(items: ArrayLike<T>): T {
    return items[Math.floor(this.random() * items.length)] as T;
  }

  /** A choice, and a few milliseconds of its course. */
  choose(choices: readonly string[]): void {
    const [name, choice] = [this.pick(NODES), this.pick(choices)];
    if (this.h.waiting(name).length === 0) return;
    this.steps.push(`${name} chooses ${choice}`);
    this.h.choose(name, choice);
    this.h.pass(this.pick([0, 10, 30, 50, 70, 90]));
  }

  /** The leader is the most likely victim. */
  strike(mayRestart: boolean): void {
    const { h } = this;
    const name = this.pick([...h.leaders(), this.pick(NODES)]);
    const fault = this.pick(['cut', 'isolate', 'heal', 'pause', 'block', 'restart'] as const);
    if (fault === 'pause' || fault === 'block') h[fault](name, this.pick([4_000, 12_000, PAUSE_MS_MAX]));
    else if (fault === 'restart' && mayRestart) {
      h.kill(name);
      h.start(name);
    } else if (fault === 'cut') this.groups = this.halves();
    else this.groups = fault === 'isolate' ? [name, NODES.replace(name, '')] : [NODES];
    this.steps.push(`${fault} ${name}: ${this.groups.join('|')}`);
    h.cut(...this.groups);
    h.pass(this.pick([20, 2_000, 8_000, 12_000]));
  }

  private halves(): string[] {
    const one = NODES.replace(/./g, (name) => (this.random() < 0.5 ? name : ''));
    return [one, NODES.replace(/./g, (name) => (one.includes(name) ? '' : name))];
  }
}

/** Merges all partitions that wait. */
function mergeAll(h: History): void {
  h.heal();
  h.pass(PAUSE_MS_MAX + 15_000);
  for (let round = 0; round < 10; round++) {
    const name = NODES.split('').find((each) => h.waiting(each).length > 0);
    if (name === undefined) return;
    h.choose(name, 'merge');
    h.pass(12_000);
  }
}

history(
  'S2, P4: no `keep` drops a write that a quorum acknowledged long after it',
  (seed) => {
    const h = parted({ nodes: NODES, voters: NODES, seed }, 10, 'abc', 'de');
    const faults = new Faults(h, seed);
    meet(h);
    for (const one of NODES) for (const other of NODES) if (one < other) h.delay(one, other, 20);
    for (let round = 0; round < 3; round++) {
      faults.choose(['merge', ...NODES.split('')]);
      faults.strike(true);
    }
    h.pass(EXPIRED_MS);
    const writes = Array.from({ length: 4 }, (_, round) => {
      const outcomes = NODES.split('').map((name) => {
        const key = `${name}-${round}`;
        return { key, outcome: h.write(name, key, '1', 'quorum') };
      });
      h.pass(200);
      if (round % 2 === 1) faults.choose(['merge']);
      faults.strike(false);
      return outcomes;
    }).flat();
    mergeAll(h);
    const lost = writes.filter(
      ({ key, outcome }) => outcome.state === 'acked' && h.all(NODES, key).includes(undefined),
    );
    const { steps } = faults;
    const waiting = NODES.split('').filter((name) => h.waiting(name).length > 0);
    expect({ seed, steps, lost, waiting }).toEqual({ seed, steps, lost: [], waiting: [] });
    expectOver(h);
  },
  firstSeeds(2),
);
