/** The promises of the bus, from what senders and handlers observe (B1 to B3, B9). */
import { codeOf, messageOf } from '@nest-cluster/core/internal';
import type { Incarnation } from '@nest-cluster/protocol';
import type { World } from '../world.js';

const DID_NOT_RUN: readonly unknown[] = [
  'CLUSTER_NODE_UNKNOWN',
  'CLUSTER_NO_HANDLER',
  'CLUSTER_BUSY',
  'CLUSTER_NOT_LEADER',
];
const MAY_HAVE_RUN: readonly unknown[] = ['CLUSTER_CALL_TIMEOUT', 'CLUSTER_NODE_DOWN', 'CLUSTER_STOPPED'];

/** Before every so many messages, the sender writes to a store, whose copies get the write after this time, in milliseconds. */
const WRITES = { every: 7, copyMs: 400 };

interface Sender {
  readonly writes: { readonly id: number; readonly at: number }[];
  readonly published: number[];
}

export class BusChecker {
  /** Messages and requests are numbered in the order in which they are sent. */
  lastId = 0;
  /** Senders that have had a full link. Only they may drop messages. */
  readonly congested = new Set<Incarnation>();
  private readonly delivered = new Map<string, number>();
  private readonly senders = new Map<Incarnation, Sender>();
  /** For each way, the last message that was sent before its last report of a loss. */
  private readonly reported = new Map<string, number>();
  /** For each way, a published message that has not arrived, although a later one has. */
  private readonly skipped = new Map<string, number>();
  private readonly handling = new Set<string>();
  private readonly runs = new Set<number>();
  private readonly refused = new Set<number>();

  constructor(private readonly world: World) {}

  lastDelivered(from: Incarnation, to: Incarnation): number {
    return this.delivered.get(`${from} to ${to}`) ?? 0;
  }

  noteSent(from: Incarnation, id: number, isPublished: boolean): void {
    const sender = this.senders.get(from) ?? { writes: [], published: [] };
    this.senders.set(from, sender);
    if (id % WRITES.every === 0) sender.writes.push({ id, at: this.world.scheduler.now });
    if (isPublished) sender.published.push(id);
  }

  lastWrite(from: Incarnation, upTo = Infinity): number {
    return this.senders.get(from)?.writes.findLast(({ id }) => id <= upTo)?.id ?? 0;
  }

  lastCopied(from: Incarnation, to: Incarnation): number {
    const until = this.world.scheduler.now - (from === to ? 0 : WRITES.copyMs);
    return this.senders.get(from)?.writes.findLast(({ at }) => at <= until)?.id ?? 0;
  }

  checkWrites(from: Incarnation, to: Incarnation, id: number): void {
    if (this.lastCopied(from, to) < this.lastWrite(from, id))
      this.world.violate('B9', `message ${id} from ${from} to ${to} has overtaken a write`);
  }

  noteReport(from: Incarnation, to: Incarnation): void {
    this.reported.set(`${from} to ${to}`, this.lastId);
  }

  /** Call it when messages flow again on all ways. */
  checkReports(): void {
    for (const [way, id] of this.skipped)
      if ((this.reported.get(way) ?? 0) < id)
        this.world.violate('B1', `message ${id} from ${way} is lost without a report`);
    this.skipped.clear();
  }

  /** Returns a function for the end of the handler. */
  received(from: Incarnation, to: Incarnation, id: number): () => void {
    const [way, last] = [`${from} to ${to}`, this.lastDelivered(from, to)];
    if (id <= last) this.world.violate('B1', `message ${id} from ${way} came after ${last}`);
    if (this.handling.has(way))
      this.world.violate('B1', `message ${id} from ${way} began before ${last} had ended`);
    const skipped = this.senders.get(from)?.published.findLast((each) => each < id) ?? 0;
    if (last > 0 && skipped > last) this.skipped.set(way, skipped);
    this.delivered.set(way, id);
    this.handling.add(way);
    return () => void this.handling.delete(way);
  }

  ran(id: number): void {
    if (this.runs.has(id)) this.world.violate('B2', `request ${id} ran twice`);
    if (this.refused.has(id)) this.world.violate('B2', `request ${id} ran after it was refused`);
    this.runs.add(id);
  }

  answered(id: number, answer: unknown): void {
    if (answer !== id || !this.runs.has(id))
      this.world.violate('B2', `request ${id} got the answer ${String(answer)}`);
  }

  /** `isEarly`: before its timeout. */
  failed(id: number, error: unknown, isEarly: boolean): void {
    const code = codeOf(error);
    // A full link drops answers, and says that the handler ran.
    if (code === 'CLUSTER_HANDLER_FAILED' && this.runs.has(id) && this.congested.size > 0) return;
    if (MAY_HAVE_RUN.includes(code)) return;
    if (!DID_NOT_RUN.includes(code) || this.runs.has(id))
      this.world.violate('B2', `request ${id} has a wrong error: ${code} ${messageOf(error)}`);
    if (code === 'CLUSTER_NOT_LEADER' && isEarly)
      this.world.violate('B3', `request ${id} did not wait for the next leader`);
    this.refused.add(id);
  }
}
