/** Clients that take locks with the shipped holder. Checks that no two of them hold one at the same time (X1), and that tokens grow (X2). */
import { MachineDriver } from '@nest-cluster/core/internal';
import {
  isHeld,
  type Holder,
  type HolderEffect,
  type HolderInput,
  type Random,
} from '@nest-cluster/protocol';
import type { World } from '../world.js';
import type { RegisterImplementation } from './register-implementation.js';
import type { RegisterNode } from './register-node.js';

type Client = Pick<RegisterNode, 'name' | 'process' | 'call' | 'ended' | 'isResponsive'>;

const LOCKS = 2;
const POLL_MS = 20;
/** Restarted voters elect no leader this soon, so a lock has one holder for this time whatever they forget. */
const SHORT_MS = 1_500;

interface Held {
  readonly node: Client;
  readonly holder: Holder;
  readonly key: string;
  /** Number of foundings before the grant. */
  founding: number;
  isShort: boolean;
}

export class LockClients {
  private readonly held = new Set<Held>();
  /** The highest token of each lock that a client got. */
  private readonly tokens = new Map<string, number>();
  private count = 0;
  private foundings = 0;

  constructor(
    private readonly world: World,
    private readonly random: Random,
    private readonly implementation: RegisterImplementation,
    private readonly living: () => readonly Client[],
  ) {
    this.poll();
  }

  /** `longMs`: takes another lock, and holds it for this time. */
  act(node: Client, longMs?: number): void {
    this.take(node, longMs ? 'lock:long' : `lock:${Math.floor(this.random() * LOCKS)}`, longMs);
  }

  /** Takes and releases one lock again and again, until this time of the scheduler. */
  actInBurst(node: Client, until: number): void {
    this.take(node, 'lock:burst', undefined, () => {
      if (this.world.scheduler.now < until && node.isResponsive) this.actInBurst(node, until);
    });
  }

  /** With `next`, the lock is released within a millisecond, and `next` is called after that. */
  private take(node: Client, key: string, longMs?: number, next?: () => void): void {
    const { random, world } = this;
    const ttlMs = longMs ?? 300 + random() * 4_000;
    const waitMs = random() < 0.3 ? 0 : random() * 4_000;
    const value = this.implementation.valueOf(`${node.name} ${++this.count}`);
    const holder = this.implementation.createHolder({
      key,
      value,
      ttlMs,
      waitMs,
      renewals: 3,
      isPrivate: false,
    });
    const held: Held = { node, holder, key, founding: this.foundings, isShort: true };
    const { thread } = node.process.main;
    const known = this.tokens.get(key) ?? 0;
    let calls = 0;
    const release = (): void =>
      driver.feed({ type: 'release', keepMs: !next && random() < 0.1 ? random() * ttlMs : 0 });
    const carryOut = (effect: HolderEffect): void => {
      if (node.ended || effect.type === 'ended') {
        this.held.delete(held);
        driver.end();
        if (next) thread.after(0, next);
      } else if (effect.type === 'call') {
        const call = ++calls;
        node.call(effect.operation, (outcome) => {
          if (call === calls) driver.feed({ type: 'answered', outcome });
        });
      } else if (effect.type === 'acquired') {
        held.founding = this.foundings;
        thread.after(SHORT_MS, () => (held.isShort = false));
        this.acquired(held, effect.token, known);
        if (next) return void thread.after(random(), release);
        if (random() < 0.1) driver.feed({ type: 'limit', forMs: random() * ttlMs });
        thread.after(longMs ?? random() * (random() < 0.2 ? 2 * ttlMs : SHORT_MS), release);
      }
    };
    const failed = (error: Error): void => world.violate('throws', error.stack ?? error.message);
    const driver: MachineDriver<HolderInput, HolderEffect> = new MachineDriver(
      holder,
      { carryOut, failed },
      thread,
    );
    this.held.add(held);
    driver.feed({ type: 'acquire' });
  }

  /** A leader has reached no node with a state or a list. It cannot tell that from the first start (K3). */
  founded(): void {
    this.foundings++;
  }

  /** Replicas have forgotten the tokens, and wall clocks differ. */
  mayLose(): void {
    this.tokens.clear();
  }

  /** `known`: the highest token before the call. */
  private acquired(held: Held, token: number, known: number): void {
    const highest = this.tokens.get(held.key) ?? 0;
    const before = Math.min(known, highest);
    if (token <= before) this.world.violate('X2', `${held.key} has token ${token} after ${before}`);
    this.tokens.set(held.key, Math.max(token, highest));
    this.check();
  }

  private poll(): void {
    this.check();
    this.world.scheduler.in(POLL_MS, () => this.poll());
  }

  private check(): void {
    const living = this.living();
    const holders = new Map<string, Held[]>();
    for (const held of this.held) {
      const { node, holder, key } = held;
      if (node.ended) this.held.delete(held);
      if (!living.includes(node) || node.process.halted || !isHeld(holder.lease, node.process.host.read()))
        continue;
      const others = holders.get(key) ?? [];
      const other = others.find((each) => !isForgotten(each, held) && !isForgotten(held, each));
      if (other !== undefined) this.world.violate('X1', `${other.node.name} and ${node.name} hold ${key}`);
      holders.set(key, [...others, held]);
    }
  }
}

function isForgotten(earlier: Held, later: Held): boolean {
  return earlier.founding < later.founding && !earlier.isShort;
}
