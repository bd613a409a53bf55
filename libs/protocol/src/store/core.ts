/**
 * What the parts of a replica share: the store, the peers, and the reading of the clocks of the step that is running.
 */
import { invariant } from '../error.js';
import type { Instant } from '../instant.js';
import { hasVote } from '../node.js';
import { StoreEffects } from './effects.js';
import type { ReplicaConfig } from './machine.js';
import type { Epoch, Loaded, RecoveryMode } from './message.js';
import type { StoreOptions } from './options.js';
import { Pauses } from './pauses.js';
import { Acknowledgements } from './replication/acknowledgements.js';
import { isLinked, PEER_STATES, isTogether, Peers, type PeerState, type Peer } from './replication/peers.js';
import type { Replica } from './state/entry.js';
import { HybridTime } from './state/hybrid-time.js';
import type { Origin } from './state/origins.js';
import { StoreState, type Renaming } from './state/store-state.js';

/** A part calls only the parts that were created before it. This is all that it can tell the later ones. */
export type Signal =
  /** A transfer from the peer is complete, or has failed. `admitted`: a peer of another side may exchange entries again. */
  | { readonly type: 'pulled' | 'pullFailed' | 'admitted'; readonly peer: Peer }
  /** A joining node cannot complete its partial copy. */
  | { readonly type: 'copyUseless' }
  /** This node has carried out a plan. */
  | { readonly type: 'retired'; readonly renaming: Renaming }
  /** The epoch has changed, so earlier copies of the clock are invalid. */
  | { readonly type: 'renamed' };

/** Only `Persistence` changes it. */
export interface DiskStatus {
  state: 'working' | 'failed' | 'rewriting';
  /** `Epoch.next` on the disk. */
  plan: number;
  /** The disk has the store with which this node became ready. */
  hasStore: boolean;
}

export class Core {
  readonly options: StoreOptions;
  readonly effects = new StoreEffects();
  readonly peers: Peers;
  /** This node counts for a quorum (L5). */
  readonly votes: boolean;
  readonly time: HybridTime;
  readonly acks: Acknowledgements;
  readonly pauses: Pauses;
  state: StoreState;
  now: Instant = { mono: 0, wall: 0 };
  /** Only `Readiness` changes it, and only once. */
  phase: 'joining' | 'ready' = 'joining';
  /** A cluster is known to have data, so this node copies a store, but neither starts one nor helps others to (V10). */
  knowsOfCluster = false;
  /** The application knows that the store is ready. With a disk, that follows the phase by one sync. */
  isServing = false;
  /** Undefined if the store is only in memory. */
  disk: DiskStatus | undefined;
  loaded: Loaded = 'nothing';
  /** The same on all nodes. `time`: hybrid time of its choice. */
  recovery: { readonly mode: RecoveryMode; readonly time: number };
  epoch: Epoch = { id: 0, next: 0, oldest: 0, youngest: 0, retired: 0, readyAt: 0 };
  /** Number of all voters, including those that are down or unknown. */
  voterCount = 0;
  /** The parts that are in the middle of a change that peers must get whole or not at all (P4). */
  readonly midway = new Set<object>();

  constructor(
    readonly config: ReplicaConfig,
    readonly signal: (signal: Signal) => void,
  ) {
    const { self, options, voters } = config;
    this.options = options;
    this.recovery = { mode: options.recovery, time: 0 };
    const named = voters === undefined ? undefined : new Set(voters);
    this.votes = hasVote(named, self);
    this.peers = new Peers(named);
    this.time = new HybridTime(options.skewMaxMs);
    this.acks = new Acknowledgements(
      this.peers,
      this.effects,
      options.writeTimeoutMs,
      this.votes,
      self.incarnation,
      self.role === 'observer',
    );
    this.pauses = new Pauses(options.clockIntervalMs);
    this.state = this.newState(0);
  }

  /** An empty store of this node. */
  newState(generation: number): StoreState {
    const { name, incarnation } = this.config.self;
    return new StoreState({ name, incarnation, generation }, this.options, this.config, (effect) =>
      this.effects.push(effect),
    );
  }

  /** Entries whose expiry is not later are removed. Other nodes take a removal for a delete, so it needs the time of the cluster (S16). */
  get expiredUpTo(): number {
    return this.config.knowsTime?.() === false ? 0 : this.now.wall;
  }

  get self(): Replica {
    return this.state.origins.self.replica;
  }

  get counter(): number {
    return this.state.origins.self.counter;
  }

  /** This node has the whole store and serves reads from it (S7). */
  get hasStore(): boolean {
    return this.phase !== 'joining';
  }

  /** This node has a whole store, which may be the only copy of acknowledged writes. It may be from before a restart. */
  get isHolder(): boolean {
    return this.hasStore || this.loaded === 'whole';
  }

  get hasFailedDisk(): boolean {
    return this.disk !== undefined && this.disk.state !== 'working';
  }

  /** The next transaction is full, so transfers, writes of peers, `clear` and expiry wait for the disk. */
  get isBacklogged(): boolean {
    return this.state.entries.table.changed?.isFull === true && !this.isMidway;
  }

  /** The dots of an origin that this node may acknowledge (R1). */
  held(origin: Origin): number {
    return this.disk === undefined ? origin.counter : origin.synced;
  }

  get isManual(): boolean {
    return this.recovery.mode === 'manual';
  }

  isInEpoch({ epoch }: Peer): boolean {
    return epoch === undefined || epoch.id === this.epoch.id;
  }

  get isMidway(): boolean {
    return this.midway.size > 0;
  }

  /** Changes the state of a peer. Reports to the application when replication with it starts or stops. */
  move(peer: Peer, state: PeerState): void {
    const from = peer.state;
    if (from === state) return;
    invariant(PEER_STATES[from].includes(state), `a peer that is ${from} cannot become ${state}`);
    invariant(state !== 'together' || this.isInEpoch(peer), 'only replicas of one epoch exchange entries');
    peer.state = state;
    if (peer.flow === 'streaming' || !isLinked(peer)) this.peers.setFlow(peer, 'idle');
    if (state === 'together') this.effects.push({ type: 'connected', node: peer.node });
    if (from === 'together') this.effects.push({ type: 'disconnected', node: peer.node });
  }

  /** Both replicas know everything in the last clock of the other. */
  isInSync(peer: Peer): boolean {
    const { origins, knowledge } = this.state;
    const isEqual =
      origins.coveredBy(peer.clock) && origins.covers(peer.clock) && peer.report.ahead === knowledge.digest;
    return isTogether(peer) && this.phase === 'ready' && peer.report.phase === 'ready' && isEqual;
  }

  /** Peers that count for a quorum. */
  voters(which: (peer: Peer) => boolean): Peer[] {
    return this.peers.where((peer) => peer.votes && which(peer));
  }
}
