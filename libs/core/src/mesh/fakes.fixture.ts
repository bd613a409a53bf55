/** Fakes of the control plane and the leadership provider, controlled by tests. */
import type {
  Address,
  ClusterState,
  Incarnation,
  LossReason,
  Member,
  NodeEvent,
  NodeInfo,
  NodeName,
  VoterCommand,
} from '@nest-cluster/protocol';
import type { ControlPlaneConfig } from './control-plane/config.js';
import type {
  ClusterView,
  ControlPlane,
  ControlPlaneCounters,
  ControlPlaneListener,
} from '../backend/control-plane.js';
import type { RejectReason } from '../backend/transport.js';
import type { LeaderView, LeadershipListener, LeadershipProvider } from '../backend/leadership-provider.js';

export function nodeInfo(name: string, incarnation = `incarnation of ${name}`): NodeInfo {
  return {
    name: name as NodeName,
    incarnation: incarnation as Incarnation,
    address: `127.0.0.1:${45_000 + name.length}` as Address,
    dataPort: 0,
    startedAt: 1_000,
    priority: 0,
  };
}

/** Grants and ends terms on request, and records the calls. */
export class FakeLeadership implements LeadershipProvider {
  readonly name = 'fake';
  readonly guarantee = 'quorum';
  until = 0;
  term = 0;
  leading: LeaderView | null = null;
  stepDowns = 0;
  isStopped = false;
  readonly ended: number[] = [];
  private listener: LeadershipListener | undefined;

  start(_self: unknown, listener: LeadershipListener): Promise<void> {
    this.listener = listener;
    return Promise.resolve();
  }

  grant(token: number, until: number): void {
    this.term = token;
    this.until = until;
    this.listener?.acquired(token);
  }

  take(reason: LossReason = 'expired'): void {
    this.until = 0;
    this.listener?.lost(this.term, reason);
  }

  changeLeader(leader: LeaderView | null): void {
    this.leading = leader;
    this.listener?.leaderChanged(leader);
  }

  leadsUntil = (token?: number) => (token === undefined || token === this.term ? this.until : 0);
  token = () => this.term;
  leader = () => this.leading;
  workEnded = (token: number) => void this.ended.push(token);
  stepDown = () => void this.stepDowns++;
  stop = () => {
    this.isStopped = true;
    return Promise.resolve();
  };
}

/** A single node. Without a quorum if `size` is larger, until the test changes the view. */
export class FakePlane implements ControlPlane {
  readonly self: NodeInfo;
  readonly log: string[] = [];
  readonly dialled: Address[] = [];
  until = 0;
  term = 0;
  private listeners: readonly ControlPlaneListener[] = [];
  failure: Error | undefined;
  private current: ClusterView;

  constructor(readonly config: ControlPlaneConfig) {
    this.self = nodeInfo(config.name);
    this.current = {
      self: this.self,
      state: (config.size ?? 1) > 1 ? 'red' : 'green',
      expected: config.size ?? 1,
      quorum: Math.floor((config.size ?? 1) / 2) + 1,
      guarantee: 'quorum',
      leader: null,
      members: [member(this.self)],
      abstainingVoters: [],
    };
  }

  listen(): Promise<NodeInfo> {
    this.log.push('listen');
    return this.failure === undefined ? Promise.resolve(this.self) : Promise.reject(this.failure);
  }

  start(...listeners: readonly ControlPlaneListener[]): void {
    this.log.push('start');
    this.listeners = listeners;
  }

  reject(reason: RejectReason, detail: string): void {
    for (const listener of this.listeners) listener.rejected?.(reason, detail, 1);
  }

  restart(cause: Error): void {
    for (const listener of this.listeners) listener.restarted?.(this.self, cause);
  }

  /** Changes the view, then emits the events. */
  show(change: Partial<ClusterView>, ...events: NodeEvent[]): void {
    this.current = { ...this.current, ...change };
    for (const event of events) for (const listener of this.listeners) listener.event?.(event);
  }

  state(state: ClusterState): void {
    this.show({ state }, { type: 'stateChanged', state, previous: this.current.state });
  }

  lead(token: number, until: number): void {
    this.term = token;
    this.until = until;
    const leader = { node: this.self, token };
    this.show({ leader }, { type: 'leadershipAcquired', token }, { type: 'leaderChanged', leader });
  }

  view = () => this.current;
  leadsUntil = () => this.until;
  token = () => this.term;
  contacts = (addresses: readonly Address[]) => void this.dialled.push(...addresses);
  counters = (): Promise<ControlPlaneCounters> => Promise.reject(new Error('not counted'));
  workEnded = (token: number) => void this.log.push(`workEnded ${token}`);

  stepDown(): void {
    this.log.push('stepDown');
    if (this.until === 0) return;
    this.until = 0;
    this.show({ leader: null }, { type: 'leadershipLost', token: this.term, reason: 'steppedDown' });
  }

  voters = ({ type }: VoterCommand) => void this.log.push(type);
  move = (host: string) => void this.log.push(`move to ${host}`);

  leave(): Promise<void> {
    this.log.push('leave');
    return Promise.resolve();
  }

  rejoin(name?: string): Promise<NodeInfo> {
    this.log.push(name === undefined ? 'rejoin' : `rejoin as ${name}`);
    return Promise.resolve(this.self);
  }

  close(): Promise<void> {
    this.log.push('close');
    return Promise.resolve();
  }
}

export function member(node: NodeInfo, status: Member['status'] = 'up'): Member {
  return { node, status, upSince: 2_000, seen: true };
}

/** Resolves after all due callbacks have run. */
export function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/** Replaces `CREATE_CONTROL_PLANE`. Adds each plane that it creates to the list. */
export function fakePlanes(planes: FakePlane[]): (config: ControlPlaneConfig) => FakePlane {
  return (config) => {
    const plane = new FakePlane(config);
    planes.push(plane);
    return plane;
  };
}
