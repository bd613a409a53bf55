/**
 * What the parts of a replica share: the store, the peers, and the reading of the clocks of the step that is running.
 */
import type { Instant } from '../instant.js';
import { hasVote } from '../node.js';
import { StoreEffects } from './effects.js';
import type { ReplicaConfig } from './machine.js';
import type { ReplicaPhase } from './message.js';
import type { StoreOptions } from './options.js';
import { Pauses } from './pauses.js';
import { Acknowledgements } from './replication/acknowledgements.js';
import { isTogether, Peers, type Peer, type Relation } from './replication/peers.js';
import type { Replica } from './state/entry.js';
import { HybridTime } from './state/hybrid-time.js';
import { StoreState } from './state/store-state.js';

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
  phase: ReplicaPhase = 'joining';
  /** Number of all voters, including those that are down or unknown. */
  voterCount = 0;
  /** The parts that are in the middle of a change that peers must get whole or not at all (P4). */
  readonly midway = new Set<object>();

  constructor(readonly config: ReplicaConfig) {
    const { self, options, voters } = config;
    this.options = options;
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

  get isMidway(): boolean {
    return this.midway.size > 0;
  }

  /** Changes the relation to a peer. Reports to the application when replication with it starts or stops. */
  relate(peer: Peer, relation: Relation): void {
    peer.relation = relation;
    this.refresh(peer);
  }

  refresh(peer: Peer): void {
    const connected = isTogether(peer);
    if (peer.isStreaming && (!connected || peer.link === 'congested')) peer.isStreaming = false;
    this.peers.changed();
    if (connected === peer.connected) return;
    peer.connected = connected;
    this.effects.push({ type: connected ? 'connected' : 'disconnected', node: peer.node });
  }

  /** Both replicas know everything in the last clock of the other. */
  isInSync(peer: Peer): boolean {
    const { origins, knowledge } = this.state;
    const isEqual =
      origins.coveredBy(peer.clock) && origins.covers(peer.clock) && peer.ahead === knowledge.digest;
    return isTogether(peer) && this.phase === 'ready' && peer.phase === 'ready' && isEqual;
  }

  /** Peers that count for a quorum. */
  voters(which: (peer: Peer) => boolean): Peer[] {
    return this.peers.where((peer) => peer.votes && which(peer));
  }
}
