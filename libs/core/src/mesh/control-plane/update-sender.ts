/**
 * Sends the main thread what changed: the current view, the events since the last update, and rejections. Sends
 * at most one update per turn of the event loop, and the next one only after the main thread has acknowledged
 * the last, so no queue grows while the main thread is blocked.
 */
import type { NodeEvent } from '@nest-cluster/protocol';
import type { ClusterView } from '../../backend/control-plane.js';
import type { RejectReason } from '../../backend/transport.js';
import { Rejections } from '../links/rejections.js';
import type { Cancel, Runtime } from '../../support/runtime.js';
import type { ReportPort } from './loop-messages.js';
import type { NodeEvents } from './node-driver.js';
import { isolated, eventsBetween, isSameView } from './view-difference.js';

const EVENTS_MAX = 10_000;

export class UpdateSender implements NodeEvents {
  private readonly events: EventBuffer;
  private readonly rejections = new Rejections();
  private hasChanges = false;
  private isAcknowledged = true;
  private scheduled: Cancel | undefined;

  constructor(
    private latest: ClusterView,
    private readonly port: ReportPort,
    private readonly runtime: Runtime,
  ) {
    this.events = new EventBuffer(latest);
  }

  get view(): ClusterView {
    return this.latest;
  }

  happened(event: NodeEvent): void {
    this.events.add(event);
    this.hasChanges = true;
  }

  addRejection(reason: RejectReason, detail: string): void {
    this.rejections.add(reason, detail);
  }

  rejectedTotals(): Partial<Record<RejectReason, number>> {
    return this.rejections.totals();
  }

  setView(view: ClusterView): void {
    if (isSameView(view, this.latest)) return;
    this.latest = view;
    this.hasChanges = true;
  }

  /** Reports this node as isolated. The machine does not do so when it leaves. */
  leave(view: ClusterView): void {
    const parted = isolated(view, 'left');
    for (const event of eventsBetween(view, parted, 'left')) this.happened(event);
    this.setView(parted);
  }

  /** Sends pending changes at the end of this turn. Returns the monotonic time of the next call. */
  flush(): number {
    if (this.rejections.nextDeadline() <= this.runtime.mono()) this.hasChanges = true;
    if (!this.hasChanges) return this.rejections.nextDeadline();
    this.scheduled ??= this.runtime.soon(() => {
      this.scheduled = undefined;
      this.send();
    });
    // The scheduled update will include all later changes.
    return Infinity;
  }

  /** The main thread has processed the last update. */
  acknowledged(): void {
    this.isAcknowledged = true;
    this.send();
  }

  stop(): void {
    this.scheduled?.();
  }

  private send(): void {
    if (!this.hasChanges || !this.isAcknowledged) return;
    this.hasChanges = false;
    this.isAcknowledged = false;
    const { latest: view } = this;
    const events = this.events.take(view);
    const rejections = this.rejections.take(this.runtime.mono());
    this.port.postMessage({ type: 'update', update: { view, events, rejections } });
  }
}

/**
 * The events of the next update. On overflow they are replaced by the difference between the last view that was
 * sent and the current one.
 */
export class EventBuffer {
  private events: NodeEvent[] = [];
  private overflowed = false;
  /** The current term of this node, and the one last reported to the main thread; 0 for none. */
  private term = 0;
  private lastTerm = 0;

  constructor(
    private lastView: ClusterView,
    private readonly eventsMax = EVENTS_MAX,
  ) {}

  add(event: NodeEvent): void {
    if (event.type === 'leadershipAcquired') this.term = event.token;
    if (event.type === 'leadershipLost') this.term = 0;
    if (this.overflowed) return;
    this.events.push(event);
    if (this.events.length <= this.eventsMax) return;
    this.events = [];
    this.overflowed = true;
  }

  /** Returns the events that lead to `view`. */
  take(view: ClusterView): NodeEvent[] {
    const events = this.overflowed ? this.eventsOverGap(view) : this.events;
    this.events = [];
    this.overflowed = false;
    this.lastView = view;
    this.lastTerm = this.term;
    return events;
  }

  private eventsOverGap(view: ClusterView): NodeEvent[] {
    const events = eventsBetween(this.lastView, view, 'failed');
    if (this.lastTerm === this.term) return events;
    if (this.lastTerm !== 0) events.push({ type: 'leadershipLost', token: this.lastTerm, reason: 'expired' });
    if (this.term !== 0) events.push({ type: 'leadershipAcquired', token: this.term });
    return events;
  }
}
