/**
 * Clients that write during deploys, and the record of what was acknowledged. No such write may be gone unless the act destroyed a
 * majority and a loss was reported (V2, V5). It covers plain entries, conditional entries and the registers of jobs.
 */
import { outlasting, type Loss } from '@nest-cluster/protocol';
import type { RegisterImplementation } from '../registers/register-implementation.js';
import type { World } from '../world.js';
import type { DeployNode } from './deploy-node.js';
import { pick } from '../settings.js';

/**
 * `none`: nothing may be lost or reported. `cut`: nothing may be lost, but a leader cannot know that of voters that it removes.
 * `loss`: voters may be lost. `split`: a second cluster decides, and each value that a merge drops must be reported.
 */
export type Harm = 'none' | 'cut' | 'loss' | 'split';

/** All clients compete for the same key for this time, in milliseconds. */
const ROUND_MS = 300;
const TTL_MS = 20_000;

interface Claim {
  readonly key: string;
  readonly value: string;
  readonly node: DeployNode;
  readonly calledAt: number;
  readonly at: number;
  readonly ttlMs: number;
}

/** The last acknowledged write of a plain entry. A delete has no text. */
interface PlainWrite {
  readonly text: string | undefined;
  readonly at: number;
}

export class Ledger {
  harm: Harm = 'none';
  /** True time at which two clusters could first reach each other. */
  metAt = 0;
  /** The nodes of the side that must lose the conflicts of a merge. */
  losers: readonly DeployNode[] = [];
  /** Called for each acknowledged register that does not expire. */
  decided: ((key: string) => void) | undefined;
  /** Chooses the node that reads a plain write, like the next holder of a lock. */
  findReader: (() => DeployNode | undefined) | undefined;
  private claims: Claim[] = [];
  private readonly plain = new Map<string, PlainWrite>();
  /** Catching up fetches writes, which could hide a fault of the ordinary repair. Half of the acts therefore go without it. */
  private catchesUp = false;
  private losses: Loss[] = [];
  private beganAt = 0;
  private count = 0;
  private hasQuorum = true;

  constructor(
    private readonly world: World,
    private readonly values: RegisterImplementation,
  ) {}

  begin(harm: Harm): void {
    this.harm = harm;
    this.catchesUp = (harm === 'none' || harm === 'cut') && this.world.random() < 0.5;
    this.losses = [];
    this.losers = [];
    this.beganAt = this.world.scheduler.now;
  }

  get hasReport(): boolean {
    return this.losses.length > 0;
  }

  act(node: DeployNode): void {
    const dice = this.world.random();
    if (dice < 0.2) this.writePlain(node);
    else if (dice < 0.27) this.changePlain(node);
    else this.claim(node);
  }

  claim(node: DeployNode, acknowledged?: () => void, taken?: string): void {
    const { scheduler, random } = this.world;
    const text = `v${++this.count}`;
    const calledAt = scheduler.now;
    const round = Math.floor(calledAt / ROUND_MS);
    const ttlMs = taken === undefined && random() < 0.1 ? TTL_MS : 0;
    const key =
      taken ??
      (ttlMs > 0 || random() < 0.3 ? `store:${text}` : `${round % 2 === 0 ? 'store' : 'cron'}:${round}`);
    const value = this.values.valueOf(text);
    node.call(
      { type: 'write', key, value, ttlMs, condition: { type: 'absent' }, waitMs: 0, isUnique: true },
      ({ type }) => {
        if (type !== 'done') return;
        if (!this.hasQuorum) this.world.violate('R2', `a minority of the disks has decided ${key}`);
        this.claims.push({ key, value, node, calledAt, at: scheduler.now, ttlMs });
        if (ttlMs === 0) this.decided?.(key);
        acknowledged?.();
      },
    );
  }

  /** Tries to take the keys again that were taken last. That succeeds only on a side that lacks them. */
  reclaim(node: DeployNode): void {
    for (const { key } of this.claims.filter(({ ttlMs }) => ttlMs === 0).slice(-3))
      this.claim(node, undefined, key);
  }

  createValue(): string {
    return this.values.valueOf(`v${++this.count}`);
  }

  writePlain(node: DeployNode): void {
    const key = `v${++this.count}`;
    this.sendPlain(node, key, key);
  }

  /** R2: nothing is acknowledged for this time. */
  *withoutQuorum(ms: number): Generator<number, void, void> {
    this.hasQuorum = false;
    yield ms;
    this.hasQuorum = true;
  }

  /** R1, R3: after a stop of all nodes, these have what was acknowledged before it, without those that are still down. */
  survived(nodes: readonly DeployNode[]): void {
    const since = Math.min(...nodes.map(({ process }) => process.startedAt));
    for (const node of nodes) {
      const { name, machine } = node;
      for (const { key, value, at, ttlMs } of this.claims)
        if (at <= since && ttlMs === 0 && machine.registers.get(key)?.value !== value)
          this.world.violate('R3', `${name} has started without ${key}`);
      for (const [key, { text, at }] of this.plain)
        if (at <= since && node.readText(key) !== text)
          this.world.violate('R1', `${name} has started without ${key}`);
    }
  }

  /** No node can tell how long the stop was, so the times to live start again (R7). */
  clocksWentBack(): void {
    this.claims = this.claims.filter(({ ttlMs }) => ttlMs === 0);
  }

  reported(loss: Loss): void {
    this.losses.push(loss);
    if (this.harm === 'none' || (this.harm === 'cut' && loss.cause !== 'votersLost'))
      this.world.violate('V2', `an ordinary deploy reports a loss: ${loss.cause}`);
  }

  /** V3: a ready node has what was acknowledged before its start. */
  joined(node: DeployNode): void {
    if (this.harm !== 'none' && this.harm !== 'cut') return;
    const lacked = this.claims.find(
      ({ key, at, ttlMs }) => ttlMs === 0 && at < node.process.startedAt && !node.machine.registers.has(key),
    );
    if (lacked) this.world.violate('V3', `${node.name} is ready without ${lacked.key}`);
  }

  /** Called when the cluster has settled after an act. `hasSurvivor`: a node or a disk from before the act is still in use. */
  check(nodes: readonly DeployNode[], hasSurvivor: boolean): void {
    const mayLose = this.harm === 'loss' && this.losses.some(({ cause }) => cause !== 'merged');
    // The report speaks of the last writes. A survivor has all that were acknowledged before the act.
    const mayBeLost = (at: number): boolean => mayLose && (at >= this.beganAt || !hasSurvivor);
    this.claims = this.claims.filter((claim) => this.stays(claim, nodes, mayBeLost(claim.at)));
    for (const [key, { text, at }] of this.plain) {
      const lacking = nodes.find((node) => node.readText(key) !== text);
      if (lacking === undefined) continue;
      if (!mayBeLost(at))
        this.world.violate(
          'S2',
          `${lacking.name} lacks the ${text ? 'write' : 'delete'} of ${key} from ${Math.round(at)}`,
        );
      this.plain.delete(key);
    }
  }

  /** Overwrites or deletes an entry. The node has seen its last write, so the two do not conflict. */
  private changePlain(node: DeployNode): void {
    const { random } = this.world;
    if (this.plain.size === 0 || !node.hasStore) return;
    const [key, { text }] = pick([...this.plain], random);
    if (text === undefined || node.readText(key) !== text) return;
    // Until the acknowledgement, either state is right.
    this.plain.delete(key);
    this.sendPlain(node, key, random() < 0.5 ? `v${++this.count}` : undefined);
  }

  private sendPlain(node: DeployNode, key: string, text: string | undefined): void {
    node.write(key, text, () => {
      if (!this.hasQuorum) this.world.violate('R2', `a minority of the disks has acknowledged ${key}`);
      const write = { text, at: this.world.scheduler.now };
      this.plain.set(key, write);
      if (this.catchesUp) this.readAsNextHolder(key, write);
    });
  }

  /** X6: a node that gets an answer of the leader, and then catches up, has the write. The list may change meanwhile. */
  private readAsNextHolder(key: string, write: PlainWrite): void {
    const reader = this.findReader?.();
    reader?.call({ type: 'read', key: 'lock:next' }, ({ type }) => {
      if (type !== 'done') return;
      reader.catchUp(() => {
        if (
          this.catchesUp &&
          !this.hasReport &&
          this.plain.get(key) === write &&
          reader.readText(key) !== write.text
        )
          this.world.violate(
            'X6',
            `${reader.name} has caught up, and lacks the write of ${key} from ${Math.round(write.at)}`,
          );
      });
    });
  }

  private stays(
    { key, value, node, calledAt, at, ttlMs }: Claim,
    nodes: readonly DeployNode[],
    mayBeLost: boolean,
  ): boolean {
    const { world } = this;
    const { now } = world.scheduler;
    const lacking = nodes.find(({ machine }) => machine.registers.get(key)?.value !== value);
    if (lacking === undefined) {
      // A node that got the write late counts from then.
      if (ttlMs > 0 && now > at + outlasting(1.5 * ttlMs))
        world.violate('K4', `${key} has outlived its time to live`);
      return true;
    }
    if (ttlMs > 0 && now >= calledAt + ttlMs) return false;
    const isReported = this.losses.some(({ conflicts }) =>
      conflicts.some(({ dropped }) => dropped.value === value),
    );
    if (!isReported && !mayBeLost)
      world.violate(
        'V5',
        `${lacking.name} lacks ${key} of ${node.name} from ${Math.round(at)}, and no loss was reported`,
      );
    if (this.harm === 'split' && !this.losers.includes(node) && at < this.metAt)
      world.violate('V5', `${key} of ${node.name} has lost against the side that should yield`);
    return false;
  }
}
