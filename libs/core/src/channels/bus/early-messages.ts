/**
 * The messages that a node sends before it has met the running nodes. Each of those gets them when it comes up, before any later
 * message. Otherwise a script that publishes right after its start would reach no node.
 */
import type { Incarnation, NodeInfo } from '@nest-cluster/protocol';
import { joinParts } from '../../codecs/value-encoder.js';
import type { BusMessageOf } from '../../codecs/bus-format.js';

const MESSAGES_MAX = 10_000;
const BYTES_MAX = 4 * 1_048_576;

interface Early {
  readonly message: BusMessageOf<'message'>;
  /** The name of the receiver; undefined for all nodes. */
  readonly to: string | undefined;
  readonly sentAt: number;
}

export class EarlyMessages {
  /** Number of messages for which there was no room. */
  dropped = 0;
  private readonly kept: Early[] = [];
  private readonly met = new Set<Incarnation>();
  private bytes = 0;

  constructor(
    private readonly isWanted: (topic: string) => boolean,
    private readonly wall: () => number,
  ) {}

  get size(): number {
    return this.kept.length;
  }

  keep(message: BusMessageOf<'message'>, to?: string): void {
    if (!this.isWanted(message.topic)) return;
    if (this.kept.length >= MESSAGES_MAX || this.bytes >= BYTES_MAX) return void this.dropped++;
    this.bytes += joinParts(message.body).length;
    this.kept.push({ message, to, sentAt: this.wall() });
  }

  /** A node gets them only the first time that it comes up (B1), and only those from its own lifetime. */
  takeFor({ incarnation, name, startedAt }: NodeInfo): BusMessageOf<'message'>[] {
    if (this.met.has(incarnation)) return [];
    this.met.add(incarnation);
    return this.kept
      .filter(({ to = name, sentAt }) => to === name && startedAt <= sentAt)
      .map(({ message }) => message);
  }
}
