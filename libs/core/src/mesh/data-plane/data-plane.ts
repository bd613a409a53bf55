/**
 * The data plane: the store's replica, on the main thread where it is read, the messages, and the links that
 * carry both. The control plane reports the members; each live member is dialled at its data port.
 *
 * A slow peer gets no further messages until it has read the ones before, and is repaired afterwards. So it
 * neither delays the others nor fills the memory of this node.
 */
import {
  ClusterError,
  growingDelay,
  isObserver,
  type Incarnation,
  type NodeEvent,
  type NodeInfo,
  type Voting,
} from '@nest-cluster/protocol';
import type { StoreProviderListener } from '../../backend/store-provider.js';
import type { RejectReason, Transport } from '../../backend/transport.js';
import type { MessageBus } from '../../channels/bus/message-bus.js';
import { Rejections } from '../links/rejections.js';
import { runtimeOf } from '../../support/runtime.js';
import { bindTransport } from './bind-transport.js';
import type { DataPlaneConfig } from './config.js';
import { flushed } from '../../channels/flush.js';
import { DataPlaneIncarnation } from './incarnation.js';
import { ReplicatedStore } from './replicated-store.js';

export function createDataPlane(config: DataPlaneConfig): DataPlane {
  return new DataPlane(config);
}

export class DataPlane {
  readonly store: ReplicatedStore;
  private readonly rejections = new Rejections();
  private transport: Transport | undefined;
  private isHandedOver = false;
  private current: DataPlaneIncarnation | undefined;

  constructor(private readonly config: DataPlaneConfig) {
    this.store = new ReplicatedStore(config.options, runtimeOf(config.time ?? config), () => ({
      transport: this.transport?.counters() ?? { bytesIn: 0, bytesOut: 0, links: [] },
      rejected: this.rejections.totals(),
    }));
  }

  /** This node is in the cluster. */
  get isMember(): boolean {
    return this.current !== undefined;
  }

  /** Undefined if the data is only in memory. */
  get disk(): DataPlaneConfig['disk'] {
    return this.config.disk;
  }

  /** The message bus. Throws `CLUSTER_NOT_STARTED` while this node is not in the cluster. */
  get bus(): MessageBus {
    if (this.current === undefined)
      throw new ClusterError(
        'CLUSTER_NOT_STARTED',
        'this node is not in the cluster; messages can be sent once the application has started, and until it leaves',
      );
    return this.current.messages;
  }

  /** Binds, and resolves with the port that peers dial. */
  async listen(): Promise<number> {
    const { transport, port } = await bindTransport(this.config);
    this.transport = transport;
    return port;
  }

  /** Starts a new incarnation with an empty store (T1), and stops the previous one. */
  start(self: NodeInfo, listener: StoreProviderListener): void {
    this.stop('this node restarted as a new incarnation');
    const { transport, store } = this;
    if (transport === undefined)
      throw new ClusterError('CLUSTER_NOT_STARTED', 'the data plane is not listening yet');
    store.subscribe(listener);
    this.current = new DataPlaneIncarnation(
      this.config,
      {
        self,
        transport,
        recovery: store.recovery,
        isObserved: (key) => listener.isObserved || listener.watches?.(key) === true,
        plainTime: (key) => (store.hasPlainEntries ? (store.lastWrite(key)?.time ?? 0) : undefined),
      },
      {
        carryOut: (effect) => {
          if (effect.type === 'handedOver') return void (this.isHandedOver = true);
          if (effect.type === 'prepared')
            return this.config.machines.forEach((machine) => machine.storePrepared?.(effect.proposal));
          if (effect.type === 'otherCluster' && effect.outcome !== 'peerRefused')
            this.stop('the data of this node is of another cluster');
          store.carryOut(effect);
          if (effect.type === 'ready') this.completeStore(effect.isComplete, effect.unmet);
        },
        failed: (error) => this.failed(error),
        rejected: (reason, detail) => this.reject(reason, detail),
        unreachable: (node, address, failure) => store.listener?.unreachable(node, address, failure),
      },
    );
    store.started(this.current, isObserver(self) && !this.config.isClient);
    this.current.start();
  }

  private completeStore(isComplete: boolean, unmet?: readonly string[]): void {
    const {
      config: { machines },
      current,
    } = this;
    let awaited = 2;
    const finish = (): void => {
      if (--awaited === 0 && this.current === current) this.store.finishCopy(isComplete, unmet);
    };
    current?.awaitTime(finish);
    const registers = machines.find((machine) => machine.awaitCopy !== undefined);
    if (registers) registers.awaitCopy?.(finish);
    else finish();
    for (const machine of machines) machine.storeReady?.();
  }

  /** Takes the events of the control plane, in order. */
  event(event: NodeEvent): void {
    if (event.type === 'nameTaken' || event.type === 'nameFreed')
      this.store.setNameTaken(event.type === 'nameTaken');
    this.current?.event(event);
  }

  /** Reports the quorum size, the number of all voters, and the live members. */
  counted(needed: number, voters: number, present: readonly NodeInfo[], voting?: Voting): void {
    this.current?.replica.counted(needed, voters, present, voting);
    for (const machine of this.config.machines) machine.counted?.(needed, voters, voting);
  }

  /** Reports the leader and its token; undefined when none is known (P4). */
  leads(leader: Incarnation | undefined, token: number): void {
    for (const machine of this.config.machines) machine.leaderKnown?.(leader, token);
  }

  /** The replica was notified that this member is up. */
  knows(incarnation: Incarnation): boolean {
    return this.current?.replica.knows(incarnation) ?? false;
  }

  /** No store is started until discovery completes again. */
  discoveryReopened(): void {
    this.current?.replica.feed({ type: 'discoveryReopened' });
  }

  /** Discovery has completed. Members that are not up now count as absent (S7). */
  discoveryCompleted(): void {
    this.current?.replica.discoveryCompleted();
  }

  /**
   * Sends queued messages and writes, and then rejects this node's pending requests. Takes up to `timeoutMs`,
   * less if no peer reads any more. Call it before the other nodes are informed that this one leaves, because
   * they then close their links.
   */
  async prepareToLeave(timeoutMs: number): Promise<void> {
    this.current?.messages.stopGathering();
    await flushed(() => this.current?.backlog ?? 0, timeoutMs, runtimeOf(this.config));
    this.current?.messages.leaving();
  }

  /** Resolves when the linked peers have the writes that this node has (V2); with false after the timeout. */
  async handOver(timeoutMs: number): Promise<boolean> {
    if (this.config.list === undefined && !this.config.isClient) return true;
    const runtime = runtimeOf(this.config);
    const deadline = runtime.mono() + timeoutMs;
    this.isHandedOver = false;
    for (let pauses = 0; ; pauses++) {
      this.current?.replica.feed({ type: 'handOver' });
      if (this.isHandedOver || this.current === undefined) return true;
      if (runtime.mono() >= deadline) return false;
      await new Promise<void>((resolve) => runtime.after(growingDelay(5, pauses, 250), resolve));
    }
  }

  /** Ends this incarnation. The port stays bound for the next one. */
  stop(why: string): void {
    const peers = this.current?.stop(why) ?? [];
    this.current = undefined;
    this.store.stopped(why, peers);
  }

  async close(): Promise<void> {
    // The caller closes the store, so do not report it as stopped.
    this.store.subscribe(undefined);
    for (const machine of this.config.machines) machine.close();
    this.stop('the store is closed');
    await this.transport?.close();
  }

  private reject(reason: RejectReason, detail: string): void {
    this.rejections.add(reason, detail);
    for (const rejection of this.rejections.take(runtimeOf(this.config).mono()))
      this.store.listener?.rejected(rejection.reason, rejection.detail, rejection.count);
  }

  private failed(error: Error): void {
    this.stop('the store failed');
    this.store.listener?.failed(error);
  }
}
