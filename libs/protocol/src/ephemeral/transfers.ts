/**
 * Outgoing changes and snapshots, in messages of limited size. Each step sends one part of a snapshot per peer, so a
 * large one blocks neither the application nor other messages.
 */
import type { Incarnation } from '../node.js';
import type { LinkStates } from './links.js';
import type { EphemeralMessage, EphemeralMessageOf, KeyChange, KeyEntry } from './message.js';
import { sizeOf, type OriginState } from './origin-state.js';

interface Transfer {
  readonly origin: Incarnation;
  readonly relays: readonly Incarnation[];
  readonly version: number;
  /** Entries at `version`. */
  readonly entries: readonly KeyEntry[];
  next: number;
}

export class Transfers {
  /** Transfers by peer and origin. */
  private readonly running = new Map<Incarnation, Map<Incarnation, Transfer>>();

  constructor(
    private readonly links: LinkStates,
    private readonly partBytes: number,
    private readonly send: (to: readonly Incarnation[], message: EphemeralMessage) => void,
  ) {}

  sendChanges(
    to: readonly Incarnation[],
    { origin, relays, after, changes }: Omit<EphemeralMessageOf<'changes'>, 'type'>,
  ): void {
    for (let at = 0; at < changes.length;) {
      const part = cut(changes, at, this.partBytes);
      this.send(to, { type: 'changes', origin, relays, after: after + at, changes: part });
      at += part.length;
    }
  }

  /** Starts a snapshot. */
  begin(to: Incarnation, origin: Incarnation, relays: readonly Incarnation[], state: OriginState): void {
    const transfers = this.running.get(to) ?? new Map<Incarnation, Transfer>();
    if (transfers.has(origin)) return;
    const entries = Array.from(state.entries, ([key, value]) => ({ key, value }));
    transfers.set(origin, { origin, relays, version: state.version, entries, next: 0 });
    this.running.set(to, transfers);
  }

  end(peer: Incarnation): void {
    this.running.delete(peer);
  }

  /** True if a part can be sent now. */
  get isWaiting(): boolean {
    for (const peer of this.running.keys()) if (this.links.isOpen(peer)) return true;
    return false;
  }

  /** Sends one part to each peer with a usable link. */
  work(): void {
    for (const [peer, transfers] of this.running) {
      const [transfer] = transfers.values();
      if (transfer === undefined || !this.links.isOpen(peer)) continue;
      if (this.sendPart(peer, transfer)) transfers.delete(transfer.origin);
      if (transfers.size === 0) this.running.delete(peer);
    }
  }

  /** Returns true for the last part. */
  private sendPart(to: Incarnation, transfer: Transfer): boolean {
    const { origin, relays, version } = transfer;
    const entries = cut(transfer.entries, transfer.next, this.partBytes);
    transfer.next += entries.length;
    const total = transfer.entries.length;
    this.send([to], { type: 'snapshot', origin, relays, version, total, entries });
    return transfer.next === total;
  }
}

/** The items from `start` on that fit into one message, at least one. */
function cut<Item extends KeyChange>(items: readonly Item[], start: number, bytesMax: number): Item[] {
  const taken: Item[] = [];
  let bytes = 0;
  for (let at = start; at < items.length; at++) {
    const item = items[at] as Item;
    bytes += sizeOf(item.key, item.value);
    if (bytes > bytesMax && taken.length > 0) break;
    taken.push(item);
  }
  return taken;
}
