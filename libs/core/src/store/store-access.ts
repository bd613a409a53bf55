/** The store of this node between start and end of the application, and the calls that wait until it is ready. */
import { ClusterError } from '@nest-cluster/protocol';
import type { StoreProvider } from '../backend/store-provider.js';
import type { Cancel, Runtime } from '../support/runtime.js';
import { messageOf } from '../support/unknown-value.js';
import { TextLogger } from '../telemetry/text-logger.js';
import { Inject, Injectable } from '@nestjs/common';
import { Subject } from 'rxjs';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { StoreClock } from '../coordination/store-clock.js';
import { LocalNode } from '../node/local-node.js';
import { RESOLVED_OPTIONS, RUNTIME, STORE_DISK } from '../node/tokens.js';
import type { StoreDisk } from './store-disk.js';

/** Delay of the warning about a wait that blocks the start and so can never end, in milliseconds. */
const SUSPICIOUS_MS = 5_000;

@Injectable()
export class StoreAccess {
  /** Undefined before the start and after the end. */
  provider: StoreProvider | undefined;
  /** This node has copied an engine that may have lost writes, as in a failover. */
  readonly doubts = new Subject<void>();
  /** The listeners still get the entries of the start. Code that has waited for the store counts on their work. */
  isReplaying = false;
  /** A write from before the copy would look like an old entry, and no leader-only listener would get it (L11). */
  isFollowed = false;
  private joinFor: ((wait: Promise<unknown>) => Promise<void>) | undefined;
  private alarm: Cancel | undefined;
  /** Number of deferred calls, and the turn of the last one. */
  private deferred = 0;
  private lastTurn: Promise<unknown> = Promise.resolve();

  constructor(
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(RUNTIME) private readonly runtime: Runtime,
    @Inject(StoreClock) private readonly clock: StoreClock,
    @Inject(STORE_DISK) readonly disk: StoreDisk,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
  ) {
    node.gate.define('store', () => this.isReady && !this.isReplaying);
    node.register('waits for the store', {
      bound: ({ store }) => {
        this.provider = store;
        this.alarm?.();
      },
      // Reads keep working (N6).
      closing: () => this.alarm?.(),
      closed: () => (this.provider = undefined),
    });
  }

  /** `joinFor` lets the node join if `wait` may hold up `onModuleInit` (N17). It rejects if that fails. */
  registerJoin(joinFor: (wait: Promise<unknown>) => Promise<void>): void {
    this.joinFor = joinFor;
  }

  /** True once this node has the store (S7). */
  get isReady(): boolean {
    return this.provider?.isReady ?? false;
  }

  /** Calls the function before the store takes its first call, when Nest has created all providers. A started store calls it at once. */
  whenStarted(act: () => void): void {
    if (this.provider === undefined) this.node.register('a user of the store', { bound: act });
    else act();
  }

  /** Throws `CLUSTER_NOT_STARTED` without a provider. */
  running(): StoreProvider {
    if (this.provider === undefined)
      throw new ClusterError('CLUSTER_NOT_STARTED', 'the application has not started or has stopped');
    return this.provider;
  }

  /** Throws `CLUSTER_STORE_NOT_READY` until this node has the store. */
  readable(): StoreProvider {
    if (this.provider === undefined || !this.provider.isReady)
      throw notReady('yet', this.provider?.copyFailure);
    return this.provider;
  }

  async whenReady(timeoutMs: number | undefined): Promise<void> {
    const { gate, shutdown, state } = this.node;
    if (gate.has('store')) return;
    const wait = gate.until('store', { ms: timeoutMs });
    if (state === 'new' && !shutdown.hasBegun) await Promise.race([wait, this.joinInHooks(wait)]);
    if (await wait) return;
    throw shutdown.hasBegun
      ? new ClusterError('CLUSTER_STOPPED', 'the application was closed before this node had the store')
      : notReady(`after ${timeoutMs} ms`, this.provider?.copyFailure);
  }

  /** True while this node joins, and until the calls that waited for that have been made. */
  get mustDefer(): boolean {
    return (
      this.deferred > 0 || (!this.isReady && this.node.state === 'member' && !this.node.has('nameTaken'))
    );
  }

  /** A write that needs no copy only waits for earlier calls, so its caller learns at once why an engine refuses it. */
  mustDeferWrite(needsCopy: boolean): boolean {
    if (this.clock.checkForStep()) return true;
    return needsCopy || this.isFollowed ? this.mustDefer : this.deferred > 0;
  }

  /** Makes the call when this node has the store, after the calls that wait already. Waits up to `store.writeTimeoutMs`. */
  async defer<Result>(call: () => Promise<Result>): Promise<Result> {
    const { writesMax, writeTimeoutMs } = this.options.store;
    if (this.deferred >= writesMax) throw notReady();
    this.deferred++;
    const turn = Promise.allSettled([this.whenReady(writeTimeoutMs), this.lastTurn, this.outlastStep()]);
    this.lastTurn = turn.then(() => undefined);
    const [ready] = await turn;
    this.deferred--;
    if (ready.status === 'rejected') throw ready.reason;
    return call();
  }

  /** Resolves at once, unless this node joins. Then it waits like a deferred call (N15). */
  async outlastJoin(): Promise<void> {
    if (this.mustDefer) await this.defer(async () => undefined);
  }

  /** Before the hooks, Nest may still create the parts of the node. A hook may await a promise from that time. */
  private async joinInHooks(wait: Promise<unknown>): Promise<void> {
    const { gate } = this.node;
    if (gate.has('hooks')) return this.joinFor?.(wait);
    this.alarm ??= this.runtime.background(SUSPICIOUS_MS, warnOfHang);
    await Promise.race([wait, gate.until('hooks')]);
    this.alarm();
    await this.joinFor?.(wait).catch((cause: unknown) => {
      throw new ClusterError(
        'CLUSTER_STOPPED',
        `the start has failed before this node had the store: ${messageOf(cause)}`,
        { cause },
      );
    });
  }

  private outlastStep(): Promise<void> | undefined {
    return this.clock.checkForStep() ? new Promise((resolve) => this.clock.whenKnown(resolve)) : undefined;
  }

  /** Resolves when reads show each write that was acknowledged before, on any node (S11). Rejects after `store.writeTimeoutMs`. */
  async catchUp(): Promise<void> {
    await this.running().catchUp?.();
  }

  /** Makes the writes with `ack: 'local'` count for the `catchUp` of other nodes. Returns undefined if they already do. */
  spreadWrites(): Promise<void> | undefined {
    return this.provider?.spreadWrites?.();
  }

  /** Settles all calls that wait for the store. */
  noticeReady(): void {
    this.node.gate.review();
  }
}

/** The error for calls that need the store before this node has it. */
export function notReady(detail = 'yet', failure?: string): ClusterError {
  return new ClusterError(
    'CLUSTER_STORE_NOT_READY',
    `this node has not copied the store ${detail}; ${failure ?? 'wait for ClusterStore.whenReady(), or read with { wait: true }'}`,
  );
}

function warnOfHang(): void {
  new TextLogger('ClusterStore').warn(
    'a call waits for the store, but the application has not started. The start hangs if a factory or main.ts awaits the ' +
      'store before app.init() or app.listen(). Wait for it in onModuleInit or later.',
  );
}
