/**
 * Runs the replica of one incarnation (T1): connects its state machine with the control plane and the links.
 */
import {
  hasVote,
  type Incarnation,
  type NodeEvent,
  type NodeInfo,
  type RegisterOperation,
  type RegisterOutcome,
  type StoreEffect,
  type StoreInput,
  type StoreMessage,
  type StoreOptions,
  type Voting,
} from '@nest-cluster/protocol';
import type { Runtime } from '../../support/runtime.js';
import { decodeStoreMessage } from '../codecs/store-reader.js';
import { decodeStoreRows, encodeStoreRows } from '../codecs/store-rows.js';
import { encodeStoreMessage } from '../codecs/store-writer.js';
import { encodeValue } from '../../codecs/value-encoder.js';
import { VALUE_BYTES_CAP } from '../../codecs/value-format.js';
import type { StoreBounds } from '../codecs/store-format.js';
import type { DiskHandle, DiskWriter } from '../../backend/disk-handle.js';
import type { Links } from '../../channels/links.js';
import { LinkedMachine } from '../../channels/linked-machine.js';
import type { DrivenReplica, MachineDriverOwner } from '../../support/machine-driver.js';
import { Backpressure } from '../../channels/backpressure.js';

export interface ReplicaDriverConfig {
  readonly self: NodeInfo;
  readonly machine: DrivenReplica;
  /** Must not be started yet. */
  readonly links: Links;
  readonly options: StoreOptions;
  /** Voters by name or address; every member when unset. */
  readonly voters: ReadonlySet<string> | undefined;
  readonly runtime: Runtime;
  /** The constructor loads it, and throws if the store on it is damaged (R4). */
  readonly disk?: DiskHandle | undefined;
  /** Calls a register. A choice for a partition needs one (P4). */
  callRegister(
    operation: RegisterOperation,
    timeoutMs: number,
    settle: (outcome: RegisterOutcome) => void,
  ): void;
}

/** Effects of a replica except messages, transactions and calls of registers. */
export type ReplicaNews = Exclude<StoreEffect, { readonly type: 'send' | 'register' | 'persist' }>;
type RegisterCall = Extract<StoreEffect, { readonly type: 'register' }>;

/** Runs the replica of this node. */
export class ReplicaDriver extends LinkedMachine<
  StoreMessage,
  StoreInput,
  Exclude<StoreEffect, { readonly type: 'send' }>
> {
  private readonly backpressure: Backpressure;
  private readonly up = new Set<Incarnation>();
  private quorum = { needed: 0, voters: 0, up: 0 };
  private readonly writer: DiskWriter | undefined;
  private listVersion: number | undefined;
  private lacksDisks = false;

  constructor(
    private readonly config: ReplicaDriverConfig,
    owner: MachineDriverOwner<ReplicaNews>,
  ) {
    const { machine, links, options, runtime, disk } = config;
    if (disk !== undefined) {
      const stored = decodeStoreRows(disk.takeRows('clock'), disk.takeRows('store'));
      machine.step({ type: 'load', stored }, runtime.clocks());
    }
    // Accept values above the local limit, because the writer's limit may be higher.
    const bounds: StoreBounds = { ...options, valueBytesMax: VALUE_BYTES_CAP };
    const codec = {
      encode: encodeStoreMessage,
      decode: (bytes: Uint8Array, protocol: number) => decodeStoreMessage(bytes, bounds, protocol),
    };
    const backpressure = new Backpressure(runtime);
    super(
      machine,
      { links, channel: 'store', codec, runtime, backpressure },
      {
        carryOut: (effect) => {
          if (effect.type === 'register') this.callRegister(effect);
          else if (effect.type === 'persist')
            this.writer?.commit(encodeStoreRows(effect.changes), effect.changes.isWhole);
          else owner.carryOut(effect);
        },
        failed: (error) => owner.failed(error),
      },
    );
    this.backpressure = backpressure;
    this.writer = disk?.attach({
      persisted: () => this.feed({ type: 'persisted' }),
      failed: () => this.feed({ type: 'diskFailed' }),
      rewrite: () => this.feed({ type: 'diskRewrite' }),
      recovered: () => this.feed({ type: 'diskRecovered' }),
    });
  }

  /** Resolves when the peers have read most of their backlog; undefined when they have. */
  get roomOpens(): Promise<void> | undefined {
    return this.backpressure.opens;
  }

  /** True if each peer has a large backlog. */
  get hasFullLinks(): boolean {
    return this.backpressure.isFull(this.up.size);
  }

  /** True if no peer keeps up with the writes of this node. */
  detectOverload(): boolean {
    return this.backpressure.detectOverload(this.up.size);
  }

  /** Starts the replica. */
  start(): void {
    this.feed({ type: 'start' });
  }

  /** Takes the events of the control plane, in order. */
  event(event: NodeEvent): void {
    if (event.type === 'nodeUp') {
      this.up.add(event.node.incarnation);
      this.feed({ type: 'peerUp', node: event.node });
    } else if (event.type === 'nodeDown') {
      this.up.delete(event.node.incarnation);
      this.feed({ type: 'peerDown', node: event.node, left: event.reason === 'left' });
    }
  }

  /** Reports the quorum size, the number of all voters, and the live members. */
  counted(votes: number, voters: number, present: readonly NodeInfo[], voting?: Voting): void {
    // A node that has left knows no voters. Without its last list, a quorum of one would be this node itself (S2).
    if (voting === undefined && (this.listVersion !== undefined || this.lacksDisks)) return;
    const list = voting?.list;
    const up = list ? voting.votersUp : present.filter((node) => hasVote(this.config.voters, node)).length;
    // Before the first list, the votes follow the number of nodes. Only a majority of the directories may acknowledge (R1).
    this.lacksDisks = this.writer !== undefined && !list && (voting?.missing.length ?? 0) > 0;
    const needed = this.lacksDisks ? Math.max(votes, up + 1) : votes;
    const { quorum } = this;
    if (
      needed === quorum.needed &&
      voters === quorum.voters &&
      up === quorum.up &&
      list?.version === this.listVersion
    )
      return;
    this.listVersion = list?.version;
    this.quorum = { needed, voters, up };
    this.feed({
      type: 'quorum',
      ...this.quorum,
      ...(list && { listed: list.voters, listVersion: list.version }),
    });
  }

  /** The replica was notified that this member is up. */
  knows(incarnation: Incarnation): boolean {
    return this.up.has(incarnation);
  }

  /** Discovery has completed. Members that are not up now count as absent (S7). */
  discoveryCompleted(): void {
    this.feed({ type: 'discoveryCompleted' });
  }

  /** Stops the replica. */
  override end(): void {
    super.end();
    this.backpressure.end();
  }

  private callRegister({ operation, timeoutMs }: RegisterCall): void {
    const encoded =
      operation.type === 'write'
        ? { ...operation, value: encodeValue(operation.value, VALUE_BYTES_CAP) }
        : operation;
    this.config.callRegister(encoded, timeoutMs, (outcome) =>
      this.feed({ type: 'registerAnswered', operation, outcome }),
    );
  }
}
