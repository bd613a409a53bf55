/**
 * Detects open links that carry nothing, for example after a firewall has dropped a connection (W7). TCP would take a quarter of an
 * hour. If this node has sent something and the link is silent, it asks the peer for an answer. Of the idle links, each check asks only
 * the one that has been silent for longest, so their cost does not grow with the cluster. A peer whose application is blocked is
 * silent for that reason, and keeps its link.
 */
import type { Incarnation } from '@nest-cluster/protocol';
import { onGrid, type Cancel, type Runtime } from '../support/runtime.js';
import type { TransportCounters } from '../backend/transport.js';

const CHECK_MS = 1_000;
/** Number of checks without a frame after which the peer may be asked for an answer. */
const ASK_CHECKS = 2;
/** The same for a link on which this node has sent nothing. Each question wakes up both nodes. */
const IDLE_CHECKS = 12;
/** Number of further checks after which the link counts as dead. */
const ANSWER_CHECKS = 3;

/** One link. It is written for each frame, so that needs no clock. */
export interface WatchedLink {
  readonly incarnation: Incarnation;
  /** What has happened since the last frame of the peer: nothing, this node has sent a frame, or it has asked for an answer. */
  state: 'idle' | 'sent' | 'asked';
  /** Number of checks since that frame, or since the question. */
  checks: number;
  /** Received bytes at the last check. */
  bytesIn: number;
}

export interface LinkWatchOwner {
  traffic(): TransportCounters['links'];
  ask(incarnation: Incarnation): void;
  isDead(incarnation: Incarnation): void;
}

export class LinkWatch {
  private readonly links = new Map<Incarnation, WatchedLink>();
  private readonly blocked = new Set<Incarnation>();
  private checkedAt = 0;
  private cancel: Cancel | undefined;

  constructor(
    private readonly runtime: Pick<Runtime, 'mono' | 'after'>,
    private readonly owner: LinkWatchOwner,
  ) {}

  stop(): void {
    for (const incarnation of this.links.keys()) this.closed(incarnation);
    this.blocked.clear();
  }

  opened(incarnation: Incarnation): WatchedLink {
    const link: WatchedLink = { incarnation, state: 'idle', checks: 0, bytesIn: 0 };
    this.links.set(incarnation, link);
    if (this.cancel !== undefined) return link;
    this.checkedAt = this.runtime.mono();
    this.cancel = onGrid(CHECK_MS, () => this.check(), this.runtime);
    return link;
  }

  closed(incarnation: Incarnation): void {
    this.links.delete(incarnation);
    if (this.links.size > 0) return;
    this.cancel?.();
    this.cancel = undefined;
  }

  sent(link: WatchedLink): void {
    if (link.state === 'idle') link.state = 'sent';
  }

  received(link: WatchedLink): void {
    link.state = 'idle';
    link.checks = 0;
  }

  /** The peer's application is blocked, or has recovered. */
  setBlocked(incarnation: Incarnation, isBlocked: boolean): void {
    if (isBlocked) this.blocked.add(incarnation);
    else this.blocked.delete(incarnation);
  }

  private check(): void {
    const now = this.runtime.mono();
    // This process was paused, and has not read its sockets yet.
    const wasPaused = now - this.checkedAt > 1.5 * CHECK_MS;
    this.checkedAt = now;
    const traffic = new Map(this.owner.traffic().map(({ incarnation, bytesIn }) => [incarnation, bytesIn]));
    let longest: WatchedLink | undefined;
    for (const link of this.links.values()) {
      const isReceiving = this.isReceiving(link, traffic.get(link.incarnation) ?? 0);
      // The count goes on afterwards. Otherwise regular pauses would hide a dead link forever.
      if (wasPaused || this.blocked.has(link.incarnation)) continue;
      link.checks++;
      // The question shows the sender of a long frame that the link works.
      if (isReceiving) this.ask(link);
      else if (link.state === 'asked') this.judge(link);
      else if (link.checks < ASK_CHECKS) continue;
      else if (link.state === 'sent') this.ask(link);
      else if (link.checks > (longest?.checks ?? IDLE_CHECKS - 1)) longest = link;
    }
    if (longest !== undefined) this.ask(longest);
  }

  /** Whether bytes have arrived since the last check, and no complete frame. */
  private isReceiving(link: WatchedLink, bytesIn: number): boolean {
    const before = link.bytesIn;
    link.bytesIn = bytesIn;
    return bytesIn > before && (link.checks > 0 || link.state === 'asked');
  }

  private ask(link: WatchedLink): void {
    link.state = 'asked';
    link.checks = 0;
    this.owner.ask(link.incarnation);
  }

  private judge(link: WatchedLink): void {
    if (link.checks < ANSWER_CHECKS) return;
    // Start again, in case the redial fails.
    link.state = 'sent';
    link.checks = 0;
    this.owner.isDead(link.incarnation);
  }
}
