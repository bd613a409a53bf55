/**
 * The store as the application uses it (S1 to S9). It stays the same when this node becomes a new incarnation,
 * which brings an empty replica (T1).
 */
import {
  ClusterError,
  type AckLevel,
  type ChangedEntry,
  type Choice,
  type DroppedChanges,
  type PartitionChanges,
  type NodeInfo,
  type PartitionDiff,
  type RecoveryMode,
  type StoreMachine,
  type StoreOptions,
  type StoreStatus,
} from '@nest-cluster/protocol';
import type {
  ApplicationValue,
  LastWrite,
  StoreCounters,
  StoreProvider,
  StoreProviderListener,
} from '../../backend/store-provider.js';
import type { Runtime } from '../../support/runtime.js';
import { CacheFills } from './cache-fills.js';
import { forward } from './forward.js';
import { applicationValue } from './application-values.js';
import type { ReplicaDriver, ReplicaNews } from './replica-driver.js';
import { ReplicaRequests } from './replica-requests.js';

/** The replica of one incarnation. */
interface RunningReplica {
  readonly machine: StoreMachine;
  readonly replica: ReplicaDriver;
}

export class ReplicatedStore implements StoreProvider {
  readonly name = 'replica';
  private readonly requests: ReplicaRequests;
  private current: RunningReplica | undefined;
  private copied: 'nothing' | 'plain' | 'all' = 'nothing';
  private fills: CacheFills | undefined;
  /** This node is missing writes that its peers had some seconds ago (M7). */
  isLagging = false;
  /** An older process has this node's name, so this node is not a member. */
  isNameTaken = false;
  private isObserver = false;
  /** Recovery mode that all nodes agreed on. Kept for the next incarnation. */
  recovery: RecoveryMode;
  private subscriber: StoreProviderListener | undefined;

  constructor(
    private readonly options: StoreOptions,
    private readonly runtime: Runtime,
    private readonly linkCounters: () => Pick<StoreCounters, 'transport' | 'rejected'>,
  ) {
    this.recovery = options.recovery;
    this.requests = new ReplicaRequests(options, runtime, {
      lacksQuorum: (ack) => this.current?.machine.lacksQuorum(ack) ?? false,
      noteBusy: () => this.listener?.busy?.(),
    });
  }

  /** `undefined` ends the subscription. */
  subscribe(listener: StoreProviderListener | undefined): void {
    this.subscriber = listener;
  }

  get listener(): StoreProviderListener | undefined {
    return this.subscriber;
  }

  /** A node whose name is taken receives no updates, so its store is not ready (S7). */
  get isReady(): boolean {
    return this.copied === 'all' && !this.isNameTaken;
  }

  get hasPlainEntries(): boolean {
    return this.copied !== 'nothing' && !this.isNameTaken;
  }

  get copyFailure(): string | undefined {
    return this.copied === 'plain'
      ? 'it still lacks the latest conditional entries, which the leader sends; wait for ClusterStore.whenReady(), or read with { wait: true }'
      : undefined;
  }

  /** This node has the conditional entries, too. */
  finishCopy(isComplete: boolean, unmet?: readonly string[]): void {
    this.copied = 'all';
    this.listener?.ready(isComplete ? 'complete' : 'incomplete', unmet);
  }

  get bytes(): number {
    return this.current?.machine.bytes ?? 0;
  }

  get size(): number {
    return this.current?.machine.size ?? 0;
  }

  started(current: RunningReplica, isObserver: boolean): void {
    this.isNameTaken = false;
    this.isObserver = isObserver;
    this.current = current;
    this.fills = new CacheFills(current.machine, current.replica, this.requests, this.options, this.runtime);
  }

  /** The incarnation has ended, and closed the links to these peers. */
  stopped(why: string, peers: readonly NodeInfo[]): void {
    this.fills?.dropFills(new ClusterError('CLUSTER_STOPPED', why));
    this.current = this.fills = undefined;
    for (const node of peers) this.listener?.disconnected(node);
    if (this.copied === 'all') this.listener?.ready('stopped');
    this.copied = 'nothing';
    this.isLagging = false;
    this.requests.stopped(why);
  }

  setNameTaken(isNameTaken: boolean): void {
    if (this.isNameTaken === isNameTaken) return;
    this.isNameTaken = isNameTaken;
    if (this.copied === 'all') this.listener?.ready(isNameTaken ? 'stopped' : 'complete');
  }

  carryOut(effect: Exclude<ReplicaNews, { readonly type: 'handedOver' | 'prepared' }>): void {
    const { listener } = this;
    switch (effect.type) {
      case 'acked':
      case 'failed':
      case 'diff':
        if (effect.type === 'failed' && effect.code === 'CLUSTER_STORE_BUSY') listener?.busy?.();
        return this.requests.answered(effect);
      case 'ready':
        if (this.copied === 'nothing') this.copied = 'plain';
        return;
      case 'lagging':
        this.isLagging = effect.isLagging;
        return listener?.lagging(effect.isLagging);
      case 'recoveryChanged':
        this.recovery = effect.mode;
        return listener?.recoveryChanged(effect.mode);
      default:
        if (listener !== undefined) forward(effect, listener);
    }
  }

  read(key: string): ApplicationValue | undefined {
    const machine = this.current?.machine;
    const stored = machine?.value(key, this.runtime.wall);
    if (stored === undefined) return undefined;
    const value = applicationValue(stored);
    if (value !== stored) machine?.cache(key, value);
    return value;
  }

  lastWrite(key: string): LastWrite | undefined {
    const entry = this.current?.machine.lookup(key);
    if (entry === undefined || (entry.expiresAt !== 0 && entry.expiresAt <= this.runtime.wall()))
      return undefined;
    const { writer, time, expiresAt, siblings } = entry;
    return { node: writer.name, time, expiresAt, hidesOthers: siblings !== undefined };
  }

  awaitsFill(key: string): boolean {
    return this.fills?.awaitsFill(key) ?? false;
  }

  *entries(prefix?: string): IterableIterator<readonly [string, ApplicationValue]> {
    for (const [key, { value, expiresAt }] of this.current?.machine.entries(prefix) ?? []) {
      if (expiresAt !== 0 && expiresAt <= this.runtime.wall()) continue;
      yield [key, applicationValue(value)];
    }
  }

  write(key: string, value: unknown, ttlMs: number, ack: AckLevel, check?: () => void): Promise<void> {
    const replica = this.writable();
    return this.fills?.isNeeded && this.listener?.kindOf?.(key) === 'cache'
      ? this.fills.writeValue(key, value, ttlMs, ack)
      : this.requests.write(replica, key, value, ttlMs, ack, check);
  }

  async delete(key: string, ack: AckLevel, check?: () => void): Promise<boolean> {
    const wasThere = this.read(key) !== undefined;
    await this.requests.delete(this.writable(), key, ack, check);
    return wasThere;
  }

  async clear(ack: AckLevel, check?: () => void): Promise<void> {
    this.fills?.dropFills();
    await this.requests.clear(this.writable(), ack, check);
  }

  async catchUp(): Promise<void> {
    await this.requests.catchUp(this.running());
  }

  spreadWrites(): Promise<void> | undefined {
    return this.current && this.requests.spread(this.current.replica);
  }

  status(): StoreStatus {
    const status = this.current?.machine.status() ?? { ...NO_STORE, recovery: this.recovery };
    return {
      ...status,
      ready: status.ready && this.isReady,
      waiting: status.waiting + this.requests.heldWrites,
    };
  }

  counters(): StoreCounters {
    return {
      ...this.linkCounters(),
      writes: this.requests.writes,
      replicationSeconds: this.requests.durations(),
    };
  }

  recover(mode: RecoveryMode): void {
    this.running().feed({ type: 'recovery', mode });
  }

  async diff(partition: string, hasMoved: (key: string) => boolean = () => false): Promise<PartitionDiff> {
    const { diff, changes } = await this.requests.diff(this.running(), partition);
    const movedIn = (entries: PartitionChanges['here']): Set<string> =>
      new Set(entries.filter(({ key, value }) => value === undefined && hasMoved(key)).map(({ key }) => key));
    const [here, there] = [movedIn(changes.here), movedIn(changes.there)];
    return {
      partition,
      here: { keys: diff.here.keys.filter((key) => !here.has(key)), total: diff.here.total - here.size },
      sides: diff.sides.map((side) => ({
        ...side,
        deleted: side.deleted.filter((key) => !there.has(key)),
        conflicts: side.conflicts.filter((key) => !there.has(key)),
        total: side.total - there.size,
      })),
    };
  }

  async changes(partition: string): Promise<PartitionChanges<unknown>> {
    const { here, there } = (await this.requests.diff(this.running(), partition)).changes;
    return { here: here.map(decoded), there: there.map(decoded) };
  }

  dropped(): readonly DroppedChanges<unknown>[] {
    return (
      this.current?.machine.dropped().map((each) => ({ ...each, entries: each.entries.map(decoded) })) ?? []
    );
  }

  async resolve(partition: string, choice: Choice): Promise<void> {
    await this.requests.resolve(this.running(), partition, choice);
  }

  private writable(): ReplicaDriver {
    if (this.isObserver)
      throw new ClusterError(
        'CLUSTER_OBSERVER',
        'an observer cannot write to the store; write on a member, or start this node as a member (CLUSTER_ROLE)',
      );
    return this.running();
  }

  private running(): ReplicaDriver {
    if (this.isNameTaken)
      throw new ClusterError(
        'CLUSTER_STORE_NOT_READY',
        "another process has this node's name, and keeps it out",
      );
    if (this.current === undefined)
      throw new ClusterError(
        'CLUSTER_STORE_NOT_READY',
        'the store is not running, because this node is not in the cluster',
      );
    return this.current.replica;
  }
}

function decoded({ key, value, expiresAt }: ChangedEntry): ChangedEntry<unknown> {
  return { key, value: value === undefined ? undefined : applicationValue(value).copy(), expiresAt };
}

const NO_STORE: Omit<StoreStatus, 'recovery'> = {
  ready: false,
  size: 0,
  replicas: { all: 0, inSync: 0 },
  conflicts: 0,
  resolverFailures: 0,
  waiting: 0,
  partitions: [],
};
