/**
 * Opens links to contact points, to members without a link, and to failed members as long as they are
 * remembered, so the sides of a partition find each other again (D2). Back-off grows exponentially per
 * address, with jitter. The rate of all dials is limited.
 */
import { growingDelay } from '../../growing-delay.js';
import { isUp, type Address } from '../../node.js';
import type { Timer } from '../timer-queue.js';
import type { MembershipContext } from '../context.js';
import { CONTACTS_MAX } from '../limits.js';
import { secondDialAt } from './dial-turns.js';
import type { MemberRecord } from '../members/member-record.js';

interface Wait {
  readonly address: Address;
  dials: number;
  /** Monotonic time until which contact points from discovery are ignored. */
  until: number;
  /** The expected member; null if only discovery reported the address. */
  record: MemberRecord | null;
  timer: Timer | null;
  /** Monotonic time that the rate limiter has allotted to earlier dials. */
  allottedUntil: number;
  /** The dial already has its slot in the global rate limit. */
  hasSlot: boolean;
  /** It is the turn of the node at this address. The timer ends that turn. */
  isSecond: boolean;
}

/** Number of dials without a delay; further ones are spaced. */
const BURST = 32;
const SPACING_MS = 5;

/**
 * The same per address. Its spacing is a quarter of the minimum back-off. Limits reconnects if links close
 * right after they open.
 */
const BURST_PER_ADDRESS = 32;

export class Dialer {
  private readonly waits = new Map<Address, Wait>();
  private allottedUntil = 0;
  private linkedAt = -Infinity;
  private readonly startedAt: number;

  constructor(private readonly context: MembershipContext) {
    this.startedAt = context.step.mono;
  }

  /** Dials at once, without back-off. */
  dialNow(address: Address): void {
    const { step, options } = this.context;
    const wait = this.waitFor(address);
    if (step.mono < this.freeAt(wait)) return;
    wait.until = Math.max(wait.until, step.mono + options.redialMinMs);
    this.send(wait);
  }

  /** The node at this new address learns of this one, too. The one with the lower address dials first. */
  takeTurns(address: Address): void {
    const { table, step } = this.context;
    if (table.self.node.address <= address || this.waits.has(address) || table.at(address)?.linked) return;
    this.awaitTurn(this.waitFor(address), step.mono);
  }

  /** A link has opened. */
  linked(address: Address): void {
    this.linkedAt = this.context.step.mono;
    this.reached(address);
  }

  /** Adds an address where a node may be. */
  dialContact(address: Address): void {
    const { step, table } = this.context;
    if (address === table.self.node.address) return;
    const member = table.at(address);
    if (member?.linked && isUp(member)) return;
    const wait = this.waitFor(address);
    if (wait.isSecond || step.mono < wait.until || step.mono < this.freeAt(wait) || this.delayMs() > 0)
      return;
    this.takeSlot();
    this.dial(wait);
    this.setTimer(wait);
  }

  /** Keeps dialling a member until it has a link or is forgotten. */
  keepDialling(record: MemberRecord): void {
    if (record === this.context.table.self) return;
    const wait = this.waitFor(record.node.address);
    wait.record = record;
    if (!wait.timer) this.setTimer(wait);
  }

  /** The member is linked, but considered dead. It gets one back-off interval to refute. */
  awaitRefutation(record: MemberRecord): void {
    const wait = this.waitFor(record.node.address);
    wait.record = record;
    this.postpone(wait);
    this.setTimer(wait);
  }

  /** A node was reached at this address, which resets the back-off. */
  private reached(address: Address): void {
    const wait = this.waits.get(address);
    if (!wait) return;
    const { timers, step } = this.context;
    timers.cancel(wait.timer);
    if (wait.allottedUntil <= step.mono) this.waits.delete(address);
    else Object.assign(wait, this.fresh(address), { allottedUntil: wait.allottedUntil });
  }

  stopDialling(record: MemberRecord): void {
    if (this.waits.get(record.node.address)?.record === record) this.reached(record.node.address);
  }

  private awaitTurn(wait: Wait, since: number): void {
    const { timers, step } = this.context;
    const at = secondDialAt(since, this.linkedAt, this.startedAt);
    wait.isSecond = step.mono < at;
    wait.timer = wait.isSecond ? timers.at(at, () => this.awaitTurn(wait, since)) : null;
    if (wait.isSecond) return;
    if (wait.record) this.setTimer(wait);
    else this.dialContact(wait.address);
  }

  private waitFor(address: Address): Wait {
    let wait = this.waits.get(address);
    if (!wait) {
      this.makeRoom();
      wait = this.fresh(address);
      this.waits.set(address, wait);
    }
    return wait;
  }

  private fresh(address: Address): Wait {
    return {
      address,
      dials: 0,
      until: -Infinity,
      record: null,
      timer: null,
      allottedUntil: -Infinity,
      hasSlot: false,
      isSecond: false,
    };
  }

  private makeRoom(): void {
    if (this.waits.size < CONTACTS_MAX + this.context.options.membersMax) return;
    for (const wait of this.waits.values()) {
      if (wait.record) continue;
      this.context.timers.cancel(wait.timer);
      return void this.waits.delete(wait.address);
    }
  }

  private setTimer(wait: Wait): void {
    const { timers, step } = this.context;
    if (!wait.record) return;
    wait.isSecond = false;
    timers.cancel(wait.timer);
    wait.timer = timers.at(Math.max(wait.until, step.mono, this.freeAt(wait)), () => this.retry(wait));
  }

  private retry(wait: Wait): void {
    const { timers, step, table } = this.context;
    const { record } = wait;
    wait.timer = null;
    if (record?.linked && !isUp(record)) {
      // The member was informed over this link that it is considered dead, but did not refute. The link is
      // probably broken.
      record.linked = false;
      step.closeLink(record.node.incarnation);
    }
    if (!record || !this.needsLink(record)) return this.reached(wait.address);
    const delayMs = wait.hasSlot ? 0 : this.delayMs();
    if (!wait.hasSlot) this.takeSlot();
    wait.hasSlot = delayMs > 0;
    if (delayMs > 0) {
      wait.timer = timers.at(step.mono + delayMs, () => this.retry(wait));
      return;
    }
    if (table.isDisplaced(record)) this.postpone(wait);
    else this.dial(wait);
    this.setTimer(wait);
  }

  private needsLink(record: MemberRecord): boolean {
    if (isUp(record)) return !record.linked;
    const { table } = this.context;
    const isReplaced = table.holder(record.node.name) !== undefined;
    return record.claim.kind === 'down' && !isReplaced && table.get(record.node.incarnation) === record;
  }

  private takeSlot(): void {
    this.allottedUntil = Math.max(this.allottedUntil, this.context.step.mono) + SPACING_MS;
  }

  private dial(wait: Wait): void {
    this.postpone(wait);
    this.send(wait);
  }

  private send(wait: Wait): void {
    const { step, options } = this.context;
    wait.allottedUntil = Math.max(wait.allottedUntil, step.mono) + options.redialMinMs / 4;
    step.dial(wait.address);
  }

  /** Monotonic time from which this address may be dialled again. */
  private freeAt(wait: Wait): number {
    return wait.allottedUntil - (BURST_PER_ADDRESS * this.context.options.redialMinMs) / 4;
  }

  private postpone(wait: Wait): void {
    const { options, random, step } = this.context;
    const longest = growingDelay(options.redialMinMs, wait.dials++, options.redialMaxMs);
    wait.until = step.mono + longest * (0.75 + random() * 0.25);
  }

  /** Delay of the next dial by the global rate limit, in milliseconds. */
  private delayMs(): number {
    return Math.max(0, this.allottedUntil - this.context.step.mono - BURST * SPACING_MS);
  }
}
