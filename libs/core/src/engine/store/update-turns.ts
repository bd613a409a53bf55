/**
 * A queue of the nodes that update one key. Without it, all but one of them would repeat their requests after each write.
 *
 * A waiting node writes a ticket as a reserved entry, and all nodes see the tickets in the order of their revisions. The queue
 * only saves requests and makes updates fair. The condition of the write keeps an update safe (K1).
 */
import { hash } from 'node:crypto';
import { inBackground, pause, type Runtime } from '../../support/runtime.js';
import type { StoreEngineEntry } from '../../backend/store-engine.js';
import type { StoreRevision } from '../../backend/store-provider.js';
import type { ReservedEntries } from './reserved-entries.js';
import { RESERVED_PREFIX } from '../../backend/mirrored-store.js';

const PREFIX = 'turn:';
/** Time after which the first ticket counts as abandoned, in milliseconds. */
const TURN_MS = { min: 1_000, max: 5_000 };
/** On a slow engine, a turn may take this many times as long as the write of a ticket. */
const TURN_WRITES = 4;
/** Each further place in the queue waits this much longer before it deletes a ticket, in milliseconds, so that one node does it. */
const PLACE_MS = 20;
/** Time after which the next node asks for changes, in milliseconds. Some engines do not notify. */
const ASK_MS = 50;
/** Time after which a node writes without a turn, in milliseconds. */
const WAIT_MS = 30_000;

interface TicketStore {
  readonly reserved: ReservedEntries;
  writeReserved(key: string, bytes: Uint8Array | null, expected: StoreRevision): Promise<number>;
  catchUp(): Promise<void>;
}

interface Ticket {
  readonly key: string;
  readonly revision: number;
  readonly text: string;
  /** Its node has written the entry. The next one need not wait for the deletion of the ticket, which takes as long again. */
  isUsed: boolean;
}

interface Queue {
  readonly tickets: Map<string, Ticket>;
  /** Aborts when a turn ends. */
  moved: AbortController;
  movedAt: number;
}

/** `key` is that in the engine. */
export function isTicket(key: string): boolean {
  return key.startsWith(RESERVED_PREFIX + PREFIX);
}

export class UpdateTurns {
  private readonly queues = new Map<string, Queue>();
  /** The ticket of each key whose turn this node has. */
  private readonly held = new Map<string, string>();
  private turnMs = TURN_MS.min;

  constructor(
    private readonly store: TicketStore,
    private readonly runtime: Runtime,
  ) {
    store.reserved.subscribe((key, entry) => {
      if (key.startsWith(PREFIX)) this.noteTicket(key, entry);
    });
  }

  /** As `ConditionalStore.takeTurn`. */
  async takeTurn(
    key: string,
    self: string,
    isNeeded: boolean,
    leftMs = Infinity,
  ): Promise<(() => void) | undefined> {
    if (!isNeeded && this.queues.size === 0) return undefined;
    this.deleteAbandoned();
    const name = nameOf(key);
    if (!isNeeded && listWaiting(this.queues.get(name)).length === 0) return undefined;
    const ticket = `${PREFIX}${name}:${this.runtime.id()}`;
    const [bytes, since] = [Buffer.from(textOf(self)), this.runtime.mono()];
    // The update itself reports a failure of the engine, with the key of the application.
    const revision = await this.store.writeReserved(ticket, bytes, 'absent').catch(() => undefined);
    if (revision === undefined) return undefined;
    this.turnMs = Math.min(Math.max(TURN_MS.min, TURN_WRITES * (this.runtime.mono() - since)), TURN_MS.max);
    await this.awaitTurn(name, revision, Math.min(this.runtime.mono() + WAIT_MS, since + leftMs)).catch(
      () => undefined,
    );
    if (this.queues.get(name)?.tickets.has(ticket)) this.held.set(key, ticket);
    return () => {
      if (this.held.get(key) === ticket) this.held.delete(key);
      this.deleteTicket({ key: ticket, revision });
    };
  }

  /** Other nodes wait for this node's write of the key. Its copy has followed the engine up to the start of the turn. */
  hasTurn(key: string): boolean {
    return this.held.has(key);
  }

  /** The copy has got a write that `node` has made. */
  noteWrite(key: string, node: string): void {
    const queue = this.queues.size === 0 ? undefined : this.queues.get(nameOf(key));
    if (queue === undefined) return;
    const [first] = listWaiting(queue);
    if (first?.text !== textOf(node)) return;
    first.isUsed = true;
    this.noteMove(queue);
  }

  private async awaitTurn(name: string, revision: number, until: number): Promise<void> {
    const { runtime } = this;
    // Doubles while the queue stands still, because many nodes may have ended at once.
    let abandoned = 1;
    for (let queue = this.queues.get(name); queue && runtime.mono() < until; queue = this.queues.get(name)) {
      const ahead = listWaiting(queue).filter((ticket) => ticket.revision < revision);
      if (ahead.length === 0) return;
      const leftMs = queue.movedAt + this.turnMs + (ahead.length - 1) * PLACE_MS - runtime.mono();
      if (leftMs <= 0) {
        for (const ticket of ahead.slice(0, abandoned)) this.deleteTicket(ticket);
        abandoned *= 2;
        continue;
      }
      const { signal } = queue.moved;
      await pause(ahead.length === 1 ? ASK_MS : leftMs, signal, inBackground(runtime));
      if (signal.aborted) abandoned = 1;
      else if (ahead.length === 1) await this.store.catchUp();
    }
  }

  /** A queue with a waiting node moves sooner, so all nodes of these queues have ended. */
  private deleteAbandoned(): void {
    for (const { tickets, movedAt } of this.queues.values())
      if (this.runtime.mono() - movedAt > 3 * this.turnMs + tickets.size * PLACE_MS)
        for (const ticket of tickets.values()) this.deleteTicket(ticket);
  }

  /** If this fails, another node deletes the ticket after its turn. */
  private deleteTicket({ key, revision }: Pick<Ticket, 'key' | 'revision'>): void {
    this.noteTicket(key, undefined);
    this.store.writeReserved(key, null, revision).catch(() => undefined);
  }

  private noteTicket(key: string, entry: StoreEngineEntry | undefined): void {
    const [, name = ''] = key.split(':');
    const queue: Queue = this.queues.get(name) ?? {
      tickets: new Map(),
      moved: new AbortController(),
      movedAt: this.runtime.mono(),
    };
    if (entry !== undefined) {
      const text = Buffer.from(entry.bytes).toString();
      queue.tickets.set(key, { key, revision: entry.revision, text, isUsed: false });
    } else if (queue.tickets.delete(key)) this.noteMove(queue);
    if (queue.tickets.size > 0) this.queues.set(name, queue);
    else this.queues.delete(name);
  }

  private noteMove(queue: Queue): void {
    queue.moved.abort();
    queue.moved = new AbortController();
    queue.movedAt = this.runtime.mono();
  }
}

function nameOf(key: string): string {
  return hash('sha1', key, 'base64url');
}

/** Stored tickets of earlier releases name no node, so only their deletion ends a turn. */
function textOf(node: string): string {
  return JSON.stringify({ format: 1, node });
}

/** In their order. The first has the turn. */
function listWaiting(queue: Queue | undefined): Ticket[] {
  const tickets = [...(queue?.tickets.values() ?? [])];
  return tickets.filter(({ isUsed }) => !isUsed).sort((one, other) => one.revision - other.revision);
}
