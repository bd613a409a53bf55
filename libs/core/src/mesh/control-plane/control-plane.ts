/**
 * The control plane on the main thread: the latest view, the listener, and a control loop that is replaced when it
 * fails. Without a control loop this node does not lead (L1) and sees no other members.
 */
import {
  ClusterError,
  growingDelay,
  type Address,
  type Eagerness,
  type Incarnation,
  type NodeEvent,
  type NodeInfo,
  type VoterCommand,
} from '@nest-cluster/protocol';
import type {
  ClusterView,
  ControlPlane,
  ControlPlaneCounters,
  ControlPlaneListener,
} from '../../backend/control-plane.js';
import { pause, runtimeOf, type Cancel, type Runtime } from '../../support/runtime.js';
import type { ControlPlaneConfig } from './config.js';
import { openInlineHost, type OpenLoopHost } from './loop-host.js';
import { LoopClient } from './loop-client.js';
import type { Update } from './loop-messages.js';
import type { SpareThread } from './spare-thread.js';
import { isolated, eventsBetween } from './view-difference.js';
import { workerHosts } from './worker-host.js';

/**
 * First and longest delay before a dead control loop is replaced, and the uptime that resets the delay, in
 * milliseconds.
 */
const REPLACE_MIN_MS = 100;
const REPLACE_MAX_MS = 10_000;
const HEALTHY_MS = 60_000;
/** Time for a control loop to close by itself, in milliseconds. */
const CLOSE_MS = 2_000;
/** Maximum contact points kept for a replacement control loop. */
const CONTACTS_MAX = 1_024;

/** Throws for a configuration that cannot work. Binds nothing before `listen`. */
export function createControlPlane(config: ControlPlaneConfig, spare?: SpareThread): ControlPlane {
  if (config.thread === 'main') return new SupervisedPlane(config, openInlineHost);
  if (config.transport === undefined) return new SupervisedPlane(config, workerHosts(spare));
  throw new ClusterError('CLUSTER_OPTIONS_INVALID', "a custom transport requires thread: 'main'");
}

export class SupervisedPlane implements ControlPlane {
  private readonly runtime: Runtime;
  private loop: LoopClient | undefined;
  private isOpen = false;
  private openedAt = 0;
  private port: number;
  private latest: ClusterView | undefined;
  private listeners: readonly ControlPlaneListener[] = [];
  private phase: 'new' | 'listening' | 'joined' | 'left' | 'closed' = 'new';
  /** The term that was last reported to the application; 0 for none. */
  private term = 0;
  private lastContacts: readonly Address[] = [];
  private replacement: Cancel | undefined;
  private replacements = 0;
  private closing: Promise<void> | undefined;

  constructor(
    private config: ControlPlaneConfig,
    private readonly openHost: OpenLoopHost,
  ) {
    this.port = config.port;
    this.runtime = runtimeOf(config);
  }

  async listen(): Promise<NodeInfo> {
    if (this.phase !== 'new')
      throw new ClusterError('CLUSTER_ALREADY_REGISTERED', 'the control plane is already listening');
    const { self } = await this.open();
    if (this.phase === 'new') this.phase = 'listening';
    return self;
  }

  start(...listeners: readonly ControlPlaneListener[]): void {
    if (this.phase !== 'listening') throw notStarted();
    this.listeners = listeners;
    this.phase = 'joined';
    this.loop?.post({ type: 'start' });
  }

  view(): ClusterView {
    if (!this.latest) throw notStarted();
    return this.latest;
  }

  contacts(addresses: readonly Address[], isAnswer = false, isAnnounced = false): void {
    this.lastContacts = addresses.slice(0, CONTACTS_MAX);
    this.loop?.post({
      type: 'contacts',
      addresses,
      ...(isAnswer && { isAnswer }),
      ...(isAnnounced && { isAnnounced }),
    });
  }

  voters(command: VoterCommand): void {
    this.loop?.post(command);
  }

  move(host: string): void {
    this.config = { ...this.config, advertise: host };
    this.loop?.post({ type: 'move', host });
  }

  stepDown(): void {
    this.loop?.post({ type: 'stepDown' });
  }

  standBack(isOn: boolean): void {
    this.loop?.post({ type: 'standBack', isOn });
  }

  setEagerness(eagerness: Eagerness): void {
    this.loop?.post({ type: 'eagerness', eagerness });
  }

  expectHandover(leader: Incarnation): void {
    this.loop?.post({ type: 'expectHandover', leader });
  }

  workEnded(token: number): void {
    this.loop?.post({ type: 'workEnded', token });
  }

  leadsUntil(token?: number): number {
    return this.loop?.cell.until(token) ?? 0;
  }

  token(): number {
    return this.loop?.cell.token() ?? 0;
  }

  async counters(): Promise<ControlPlaneCounters> {
    if (!this.loop) throw notStarted();
    return this.loop.request('counters', undefined);
  }

  async leave(): Promise<void> {
    if (this.phase !== 'joined') return;
    this.phase = 'left';
    if (this.isOpen) await this.loop?.request('leave', undefined);
  }

  async rejoin(name = this.config.name, directory?: string): Promise<NodeInfo> {
    if (this.phase !== 'left' || !this.loop) throw notStarted();
    const identity = { name, ...(directory !== undefined && { directory }) };
    this.config = { ...this.config, ...identity };
    this.latest = await this.loop.request('rejoin', identity);
    this.phase = 'joined';
    return this.latest.self;
  }

  close(): Promise<void> {
    this.closing ??= this.closeLoop();
    return this.closing;
  }

  private async closeLoop(): Promise<void> {
    this.phase = 'closed';
    this.isOpen = false;
    this.replacement?.();
    const { loop } = this;
    if (!loop) return;
    this.loop = undefined;
    const timeout = new AbortController();
    const tooLong = pause(CLOSE_MS, timeout.signal, this.runtime);
    await Promise.race([loop.request('close', undefined), tooLong]).catch(() => undefined);
    timeout.abort();
    await loop.end(stopped());
  }

  private async open(): Promise<ClusterView> {
    const loop = new LoopClient({ ...this.config, port: this.port }, this.openHost, {
      updated: (update) => this.update(update),
      died: (cause) => this.died(cause),
    });
    this.loop = loop;
    try {
      const { view, port } = await loop.request('listen', undefined);
      this.port = port;
      this.latest = view;
      this.isOpen = true;
      this.openedAt = this.runtime.mono();
      return view;
    } catch (cause) {
      if (this.loop === loop) this.loop = undefined;
      await loop.end(stopped());
      throw cause;
    }
  }

  private died(cause: Error): void {
    // If the control loop fails before it listens, the pending `listen` request rejects.
    if (!this.isOpen) return;
    this.isOpen = false;
    this.loop = undefined;
    const before = this.view();
    this.latest = isolated(before, 'down');
    if (this.term !== 0)
      this.emit({ type: 'leadershipLost', token: this.term, reason: 'controlPlaneFailed' });
    for (const event of eventsBetween(before, this.latest, 'failed')) this.emit(event);
    if (this.runtime.mono() - this.openedAt > HEALTHY_MS) this.replacements = 0;
    this.replaceLater(cause, known(before));
  }

  private replaceLater(cause: Error, addresses: readonly Address[]): void {
    if (this.phase === 'closed') return;
    const delayMs = growingDelay(REPLACE_MIN_MS, this.replacements++, REPLACE_MAX_MS);
    this.replacement = this.runtime.after(delayMs, () => void this.replace(cause, addresses));
  }

  private async replace(cause: Error, addresses: readonly Address[]): Promise<void> {
    try {
      const { self } = await this.open();
      if (this.phase !== 'joined') return;
      this.loop?.post({ type: 'start' });
      this.loop?.post({ type: 'contacts', addresses: [...addresses, ...this.lastContacts] });
      for (const listener of this.listeners) listener.restarted?.(self, cause);
    } catch {
      this.replaceLater(cause, addresses);
    }
  }

  private update({ view, events, rejections }: Update): void {
    this.latest = view;
    for (const listener of this.listeners) listener.viewed?.(view);
    for (const event of events) this.emit(event);
    for (const { reason, detail, count } of rejections)
      for (const listener of this.listeners) listener.rejected?.(reason, detail, count);
  }

  private emit(event: NodeEvent): void {
    if (event.type === 'leadershipAcquired') this.term = event.token;
    if (event.type === 'leadershipLost') this.term = 0;
    for (const listener of this.listeners) listener.event?.(event);
  }
}

function known({ self, members }: ClusterView): Address[] {
  return members.filter(({ node }) => node.incarnation !== self.incarnation).map(({ node }) => node.address);
}

function notStarted(): ClusterError {
  return new ClusterError('CLUSTER_NOT_STARTED', 'the control plane is not running');
}

function stopped(): ClusterError {
  return new ClusterError('CLUSTER_STOPPED', 'the control plane was closed');
}
