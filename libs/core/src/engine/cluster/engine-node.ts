/** Members and messages of a node that talks only to its engine. It outlives the incarnations of the node. */
import {
  ClusterError,
  isObserver,
  isUp,
  type ClusterState,
  type Member,
  type NodeEvent,
  type NodeInfo,
  type NodeName,
} from '@nest-cluster/protocol';
import { orAborted } from '../../support/abort.js';
import { inCleanContext } from '../../support/clean-context.js';
import type { ClusterView, ControlPlaneCounters, ControlPlaneListener } from '../../backend/control-plane.js';
import type { LeaseServer } from '../../backend/lease-register.js';
import { VERSIONS } from '../../codecs/versions.js';
import type { Membership } from '../../backend/membership-and-registers.js';
import type { MessageBus } from '../../channels/bus/message-bus.js';
import type { AccessListener } from './engine-access.js';
import { EngineIncarnation, type EngineConfig } from './engine-incarnation.js';
import { fenceLeases } from './fence-driver.js';
import { drawIncarnation } from '../../node/incarnation-draws.js';
import type { Messaging } from '../../node/node-part.js';

export type EngineIdentity = Pick<NodeInfo, 'name' | 'address' | 'priority' | 'role'>;

export class EngineNode implements Membership, Messaging {
  /** For the leader and the elections by name. */
  readonly leases: LeaseServer;
  /** Called in this order. */
  private listeners: readonly ControlPlaneListener[] = [];
  self: NodeInfo;
  private current: EngineIncarnation | undefined;
  private hasLeft = false;
  private leaving: Promise<void> | undefined;
  private cached: { readonly view: ClusterView; readonly isPresent: boolean } | undefined;
  private reported: { readonly state: ClusterState; readonly isPresent: boolean } = {
    state: 'red',
    isPresent: false,
  };
  private readonly waiting = new Set<() => void>();
  private readonly freedListeners = new Set<() => void>();

  constructor(
    identity: EngineIdentity,
    private readonly config: EngineConfig,
    private readonly owner: AccessListener,
  ) {
    this.self = this.drawSelf(identity);
    this.leases = fenceLeases(config.connection.lease, {
      awaitJoin: (signal) => this.waitUntil(() => this.hasJoined, signal),
      awaitFence: (signal) =>
        this.waitUntil(() => (this.current?.fence.machine.state ?? 'unknown') !== 'unknown', signal),
      isFounding: () => config.runtime.mono() < (this.current?.fence.machine.newUntil ?? -Infinity),
      applyWills: (lease) => this.current?.members.machine.applyWills(lease) ?? lease,
      watchFreed: (freed) => {
        this.freedListeners.add(freed);
        return () => void this.freedListeners.delete(freed);
      },
      noteMesh: () => this.current?.fence.driver.feed({ type: 'doubt' }),
    });
  }

  subscribe(listeners: readonly ControlPlaneListener[]): void {
    this.listeners = listeners;
  }

  get isMember(): boolean {
    return this.current !== undefined;
  }

  get hasJoined(): boolean {
    return this.current?.hasJoined ?? false;
  }

  get isNewCluster(): boolean | undefined {
    return this.current?.fence.machine.isNewCluster;
  }

  /** G7 */
  get isBesideMesh(): boolean {
    return this.current?.fence.machine.state === 'mesh';
  }

  get bus(): MessageBus {
    if (this.current !== undefined) return this.current.bus;
    throw new ClusterError(
      'CLUSTER_NOT_STARTED',
      'this node is not in the cluster; messages can be sent once the application has started, and until it leaves',
    );
  }

  /** Starts the incarnation `self`. No listener is called in this turn. */
  start(): void {
    const { owner } = this;
    const current = new EngineIncarnation(this.self, this.config, {
      changed: (event) => this.reportChange(event),
      freed: () => {
        for (const freed of this.freedListeners) freed();
      },
      problem: (task, cause) => {
        owner.problem(task, cause);
        if (task === 'send messages') this.reportChange();
      },
      failed: (error) => owner.failed(error),
    });
    this.current = current;
    inCleanContext(() => current.start());
  }

  /** Reads the clocks, because a process that was frozen may run a job before its timers. */
  view(): ClusterView {
    const isPresent = this.current?.isPresent ?? false;
    if (this.cached?.isPresent !== isPresent) this.cached = { view: this.composeView(isPresent), isPresent };
    return this.cached.view;
  }

  explainState(): string | undefined {
    return this.current?.explainState();
  }

  isReportedEarly(incarnation: string): boolean {
    return this.current?.members.machine.isReportedEarly(incarnation) ?? false;
  }

  hasEnded(incarnation: string): boolean {
    return this.current?.members.machine.hasEnded(incarnation) ?? false;
  }

  async mayBeBlocked(incarnation: string): Promise<boolean> {
    return (await this.current?.askForListener(incarnation)) ?? true;
  }

  async counters(): Promise<ControlPlaneCounters> {
    const transport = { bytesIn: 0, bytesOut: 0, ...this.current?.packets.traffic, links: [] };
    return { transport, rejected: {}, probesAnswered: 0, probeSeconds: [], mainThreadLagSeconds: 0 };
  }

  contacts(): void {
    throw new ClusterError(
      'CLUSTER_OPTIONS_INVALID',
      `this node dials no address, because it finds the others in ${this.config.engine}`,
    );
  }

  async flushMessages(timeoutMs: number): Promise<void> {
    await this.current?.flushMessages(timeoutMs);
  }

  async leave(): Promise<void> {
    await (this.leaving ??= this.current
      ?.announceLeave()
      .finally(() => this.end('this node left the cluster')));
  }

  /** Ends the incarnation without a word to the engine. */
  end(why: string): void {
    const { current } = this;
    if (current === undefined) return;
    this.current = undefined;
    this.hasLeft = true;
    this.cached = undefined;
    current.end(why);
    this.reportChange();
  }

  async rejoin(name: string = this.self.name): Promise<NodeInfo> {
    await this.leave();
    this.leaving = undefined;
    this.hasLeft = false;
    this.cached = undefined;
    return (this.self = this.drawSelf({ ...this.self, name: name as NodeName }));
  }

  private drawSelf(identity: EngineIdentity): NodeInfo {
    const { runtime } = this.config;
    return {
      ...identity,
      incarnation: drawIncarnation(runtime),
      dataPort: 0,
      startedAt: runtime.wall(),
      protocol: VERSIONS.max,
    };
  }

  /** A node without a session suspects all, including itself. It reports none as down (G6). */
  private composeView(isPresent: boolean): ClusterView {
    const { self } = this;
    const own: Member = {
      node: self,
      status: this.hasLeft ? 'left' : 'up',
      upSince: self.startedAt,
      seen: true,
    };
    const members = [own, ...(this.current?.members.machine.listMembers() ?? [])]
      .map((member): Member => (isPresent || !isUp(member) ? member : { ...member, status: 'suspect' }))
      .sort((one, other) => (one.node.name < other.node.name ? -1 : Number(one.node.name > other.node.name)));
    const expected = members.filter((member) => isUp(member) && !isObserver(member.node)).length;
    const state = !this.hasJoined ? 'red' : this.explainState() === undefined ? 'green' : 'yellow';
    return {
      self,
      state,
      members,
      expected,
      quorum: 1,
      guarantee: 'engine',
      leader: null,
      abstainingVoters: [],
    };
  }

  private reportChange(event?: NodeEvent): void {
    this.cached = undefined;
    const view = this.view();
    const { state, members } = view;
    const isPresent = this.current?.isPresent ?? false;
    const before = this.reported;
    this.reported = { state, isPresent };
    const events = event ? [event] : [];
    if (isPresent !== before.isPresent && before.state !== 'red')
      for (const member of members.filter(isUp)) events.push({ type: 'nodeChanged', member });
    if (state !== before.state) events.push({ type: 'stateChanged', state, previous: before.state });
    for (const check of this.waiting) check();
    for (const listener of this.listeners) listener.viewed?.(view);
    for (const each of events) for (const listener of this.listeners) listener.event?.(each);
  }

  /** Resolves with true if it had to wait. */
  private async waitUntil(holds: () => boolean, signal: AbortSignal): Promise<boolean> {
    if (holds()) return false;
    let check = (): void => undefined;
    const held = new Promise<void>((done) => this.waiting.add((check = () => void (holds() && done()))));
    await orAborted(held, signal).finally(() => this.waiting.delete(check));
    return true;
  }
}
