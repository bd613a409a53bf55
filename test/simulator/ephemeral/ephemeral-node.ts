/**
 * Ephemeral entries of one simulated process: the real driver and codec on the virtual main thread. Derives
 * the application's view from events only.
 */
import { EphemeralDriver } from '@nest-cluster/core/internal';
import type {
  EphemeralChange,
  EphemeralMachine,
  EphemeralValue,
  Incarnation,
  NodeEvent,
  NodeInfo,
} from '@nest-cluster/protocol';
import type { Scheduler } from '../scheduler.js';
import type { Network } from '../network.js';
import type { Process } from '../process.js';
import { DataLinks, HOP_MS } from '../data-links.js';

export interface EphemeralContext {
  readonly scheduler: Scheduler;
  readonly network: Network;
  textOf(value: EphemeralValue): string;
  violation(rule: string, what: string): void;
  note(node: EphemeralNode, what: string): void;
}

export class EphemeralNode {
  ended = false;
  /** Live nodes according to the main thread, with the time since when. */
  readonly up = new Map<Incarnation, number>();
  /** Visible entries of each node, from key to text. */
  private readonly shown = new Map<Incarnation, Map<string, string>>();
  readonly links: DataLinks;
  private readonly entries: EphemeralDriver;

  constructor(
    readonly process: Process,
    machine: EphemeralMachine,
    private readonly context: EphemeralContext,
  ) {
    const { info, main } = process;
    this.links = new DataLinks(process, context.network, (rule, what) => context.violation(rule, what));
    this.entries = new EphemeralDriver(
      machine,
      this.links.links,
      {
        changed: (change) => this.changed(change),
        failed: (error) => context.violation('throws', error.stack ?? error.message),
      },
      main.thread,
    );
    this.up.set(info.incarnation, context.scheduler.now);
  }

  get info(): NodeInfo {
    return this.process.info;
  }

  get name(): string {
    return this.info.name.split('@')[0] ?? this.info.name;
  }

  /** An application could write now. */
  get isResponsive(): boolean {
    const { main, leaving } = this.process;
    return !this.ended && !main.thread.halted && main.thread.isIdle && !leaving;
  }

  start(): void {
    this.links.start();
  }

  /** Events of the control plane reach the main thread in order, after a short delay. */
  event(event: NodeEvent): void {
    this.context.scheduler.in(HOP_MS, () => this.process.main.run(() => this.take(event)));
  }

  write(key: string, value: EphemeralValue | undefined): void {
    if (value === undefined) this.entries.feed({ type: 'delete', key });
    else this.entries.feed({ type: 'write', key, value });
  }

  /** The entries of a node that its application sees. */
  shows(incarnation: Incarnation): ReadonlyMap<string, string> {
    return this.shown.get(incarnation) ?? new Map<string, string>();
  }

  end(): void {
    this.ended = true;
    this.entries.end();
    this.links.end();
  }

  private take(event: NodeEvent): void {
    if (this.ended) return;
    if (event.type === 'nodeUp') this.up.set(event.node.incarnation, this.context.scheduler.now);
    this.entries.event(event);
    this.links.event(event);
    if (event.type !== 'nodeDown') return;
    this.up.delete(event.node.incarnation);
    const { size } = this.shows(event.node.incarnation);
    if (size > 0)
      this.context.violation('B6', `${this.name} shows ${size} entries of ${event.node.name}, which is down`);
  }

  /** B6: `written` and `deleted` alternate for each key, and only live nodes have entries. */
  private changed(change: EphemeralChange): void {
    const { node, key, previous } = change;
    const { context } = this;
    const shown = this.shown.get(node.incarnation) ?? new Map<string, string>();
    const text = change.type === 'written' ? context.textOf(change.value) : undefined;
    context.note(this, `${change.type} ${node.name} ${key} ${text ?? ''}`);
    if (!this.up.has(node.incarnation))
      context.violation('B6', `${this.name} reports ${key} of ${node.name}, which is not up`);
    if (shown.get(key) !== (previous && context.textOf(previous)))
      context.violation('B6', `${this.name} reports a wrong previous value of ${key} of ${node.name}`);
    if (text === undefined) shown.delete(key);
    else shown.set(key, text);
    this.shown.set(node.incarnation, shown);
  }
}
