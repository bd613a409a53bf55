/**
 * One membership of a node in an engine (T1). It connects the fence, the packets, the members and the locks, which start in this order:
 * a node becomes a member only when no mesh runs and it receives messages, and only a member takes locks.
 */
import {
  bySeniority,
  isUp,
  type EngineMembersConfig,
  type Incarnation,
  type NodeEvent,
  type NodeInfo,
} from '@nest-cluster/protocol';
import type { EngineConnection } from '../../backend/cluster-engine.js';
import type { Runtime } from '../../support/runtime.js';
import { StoreValue } from '../../codecs/store-value.js';
import { MessageBus, type MessageBusConfig } from '../../channels/bus/message-bus.js';
import { flushed } from '../../channels/flush.js';
import { isStoreKey, type EphemeralEntries } from '../../channels/ephemeral/ephemeral-entries.js';
import { AbsentNodes } from './absent-nodes.js';
import { EngineAccess, type AccessListener, type EngineMachines } from './engine-access.js';
import { FenceDriver } from './fence-driver.js';
import type { EngineLockTable, LockLife } from './lock-table.js';
import { LocksDriver } from './locks-driver.js';
import { MembersDriver, type MembersNews } from './members-driver.js';
import { PacketLinks } from './packet-links.js';

/** Longest wait for each step of leaving, in milliseconds. Without them, the node ends with its session. */
const LEAVE_MS = 2_000;

export const MESH_RUNS =
  'nodes without the option engine hold the lease of this cluster. This node is not ready and takes no lock until they have all stopped';

export interface EngineConfig extends Omit<EngineMembersConfig, 'self' | 'isClaim'> {
  /** Name of the engine. */
  readonly engine: string;
  readonly connection: EngineConnection;
  readonly bus: Omit<MessageBusConfig, 'self' | 'links' | 'runtime'>;
  readonly entries: EphemeralEntries;
  readonly table: EngineLockTable;
  readonly runtime: Runtime;
  readonly machines?: EngineMachines;
}

export interface IncarnationListener extends AccessListener {
  /** Without an event, the status of this node may have changed. */
  changed(event?: NodeEvent): void;
  /** A will may have released a lease. */
  freed(): void;
}

export class EngineIncarnation implements LockLife {
  readonly fence: FenceDriver;
  readonly packets: PacketLinks;
  readonly members: MembersDriver;
  readonly locks: LocksDriver;
  readonly bus: MessageBus;
  private readonly access: EngineAccess;
  private readonly absent = new AbsentNodes((to, topic, count) => this.bus.reportMissed(to, topic, count));
  private isAdmitted = false;
  private left: (() => void) | undefined;

  constructor(
    private readonly self: NodeInfo,
    private readonly config: EngineConfig,
    private readonly listener: IncarnationListener,
  ) {
    const { engine, connection, runtime, sessionMs, rememberMs, table, bus } = config;
    const access = new EngineAccess(engine, connection, runtime, listener, config.machines);
    this.access = access;
    this.fence = new FenceDriver(access, () => this.reviewStatus());
    this.members = new MembersDriver({ self, sessionMs, rememberMs, isClaim: isStoreKey }, access, (news) =>
      this.takeNews(news),
    );
    const members = this.members.machine;
    this.packets = new PacketLinks(
      { self: self.incarnation, silenceMs: 1.5 * sessionMs, version: () => members.version },
      access,
      {
        woken: (key, from, wish) => {
          if (!table.takeFreeSlot(key)) this.locks.driver.feed({ type: 'woken', key, from, wish });
        },
        parted: (node) => this.members.driver.feed({ type: 'parted', node }),
        missed: (from, count) => this.bus.noteMissed(from, '*', count),
        changed: () => {
          this.members.driver.feed({ type: 'hearing', isHearing: this.packets.machine.isHearing });
          this.reviewStatus();
        },
        alerted: () => this.members.driver.feed({ type: 'alerted' }),
      },
    );
    this.locks = new LocksDriver(
      {
        self: self.incarnation,
        random: runtime.random,
        isUp: (node) => members.isUp(node),
        sweeps: () =>
          !members.listMembers().some((member) => isUp(member) && bySeniority(member.node, self) < 0),
      },
      access,
      (news) =>
        news.type === 'wake' ? this.packets.wakeNode(news.node, news.key, news.wish) : table.takeNews(news),
    );
    this.bus = new MessageBus({
      ...bus,
      self,
      links: this.packets,
      runtime,
      published: (topic) => this.absent.countMessage(topic),
      readDelayMs: () => connection.pubSub.delayMs ?? 0,
    });
  }

  get hasJoined(): boolean {
    return this.fence.machine.state === 'fenced' && this.members.machine.hasJoined;
  }

  /** The other nodes take this one for a member, so it may run jobs. */
  get isPresent(): boolean {
    const members = this.members.machine;
    return this.hasJoined && !members.hasRival && members.hasSession(this.config.runtime.clocks());
  }

  get isBestEffort(): boolean {
    return this.config.connection.lease.guarantee === 'best-effort';
  }

  get incarnation(): Incarnation {
    return this.self.incarnation;
  }

  isUp(node: Incarnation): boolean | undefined {
    return this.members.machine.isUp(node);
  }

  wakeNode(node: Incarnation, key: string): void {
    this.packets.wakeNode(node, key, undefined);
  }

  /** Why this node does not work fully; undefined if it does. */
  explainState(): string | undefined {
    const { engine, runtime } = this.config;
    const members = this.members.machine;
    const { problems } = this.access;
    if (this.fence.machine.state === 'mesh') return MESH_RUNS;
    if (members.hasRival)
      return `this node waits until the session of another process with the name ${this.self.name} has ended`;
    const exchanges = this.packets.machine.isHearing && !problems.has('send messages');
    if (this.hasJoined && exchanges && members.isCurrent(runtime.clocks())) return undefined;
    const [task, cause] = [...problems].at(-1) ?? [];
    return task === undefined
      ? `this node waits for ${engine}`
      : `this node cannot ${task} in ${engine}: ${cause}`;
  }

  /** Undefined if the engine cannot tell. Each node listens to the channel of its incarnation. */
  askForListener(node: string): Promise<boolean | undefined> {
    const { pubSub } = this.config.connection;
    return this.access.attempt('find blocked nodes', async (signal) =>
      pubSub.mayHaveListener?.(node, signal),
    );
  }

  explainLocks(): string {
    const { engine } = this.config;
    const cause = this.access.problems.get('use the locks');
    if (cause !== undefined) return `this node cannot use the locks in ${engine}: ${cause}`;
    return this.explainState() ?? `${engine} did not complete the operation in time`;
  }

  start(): void {
    const { table, entries } = this.config;
    table.life = this;
    entries.attach(this.self, (key, value) =>
      this.members.driver.feed({ type: 'edit', key, value: value?.text }),
    );
    this.fence.driver.feed({ type: 'tick' });
    this.packets.start();
    this.members.start();
  }

  /** Sends the last messages, and then rejects the pending requests. */
  async flushMessages(timeoutMs: number): Promise<void> {
    this.bus.stopGathering();
    if (this.hasJoined) await flushed(() => this.packets.machine.backlog, timeoutMs, this.config.runtime);
    this.bus.leaving();
  }

  /** Tells the other nodes, if the engine can be reached. */
  async announceLeave(): Promise<void> {
    const { members, packets, access } = this;
    const { runtime, connection } = this.config;
    if (!members.machine.isCurrent(runtime.clocks())) return;
    if (!members.machine.hasRival) {
      packets.driver.feed({ type: 'leave' });
      await flushed(() => packets.machine.backlog, LEAVE_MS, runtime);
      const written = new Promise<void>((resolve) => (this.left = resolve));
      const cancel = runtime.after(LEAVE_MS, () => this.left?.());
      members.driver.feed({ type: 'leave' });
      await written.finally(cancel);
    }
    members.driver.end();
    await access.complete('renew its session', (signal) =>
      connection.sessions.delete(this.self.incarnation, signal),
    );
  }

  end(why: string): void {
    const { table, entries } = this.config;
    this.access.end();
    for (const { driver } of [this.fence, this.packets, this.locks]) driver.end();
    this.bus.end(why);
    table.life = undefined;
    table.abandon(why);
    this.members.end();
    entries.stop();
  }

  private reviewStatus(): void {
    if (this.fence.machine.state === 'fenced' && this.packets.machine.isHearing)
      this.members.driver.feed({ type: 'admit' });
    if (this.isAdmitted !== this.hasJoined) {
      this.isAdmitted = this.hasJoined;
      if (this.isAdmitted) void this.members.makeWill();
      this.locks.driver.feed({ type: 'admit', isAdmitted: this.isAdmitted });
    }
    this.listener.changed();
  }

  private takeNews(news: MembersNews): void {
    switch (news.type) {
      case 'event':
        this.bus.event(news.event);
        this.packets.event(news.event);
        this.absent.takeEvent(news.event);
        return this.listener.changed(news.event);
      case 'entry':
        return this.config.entries.report(news.change, news.node, news.key, new StoreValue(news.value));
      case 'reached':
        return this.packets.driver.feed(news);
      case 'forgotten':
        this.packets.driver.feed(news);
        return this.listener.changed();
      case 'freed':
        return this.listener.freed();
      case 'status':
        return this.reviewStatus();
      case 'left':
        return this.left?.();
    }
  }
}
