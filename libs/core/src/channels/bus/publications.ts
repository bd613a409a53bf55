/** Knows whether a handler of this node gets a published message that another node has got, even if it has been removed since (L14). */
import type { Incarnation } from '@nest-cluster/protocol';
import type { Audience } from './audience.js';
import type { TopicHandler, TopicHandlers } from './topic-handlers.js';

/** One published message, as all its receivers name it. */
export interface Publication extends Audience {
  readonly from: Incarnation;
  readonly topic: string;
}

const SENDERS_MAX = 1_000;
const REMOVED_MAX = 1_000;

/** The serial of the last published message that has arrived, by sender. */
type Serials = Map<Incarnation, number>;

export class Publications {
  private readonly arrived: Serials = new Map();
  /** What had arrived when each handler was removed, by its name. */
  private readonly removed = new Map<string, Serials>();

  constructor(
    private readonly self: Incarnation,
    private readonly handlers: TopicHandlers,
  ) {}

  noteArrival(from: Incarnation, { to, serial }: Audience): void {
    if (to !== 'one') keepNewest(this.arrived.set(from, serial), SENDERS_MAX);
  }

  noteRemoval({ name }: TopicHandler): void {
    if (name === undefined) return;
    this.removed.delete(name);
    keepNewest(this.removed.set(name, new Map(this.arrived)), REMOVED_MAX);
  }

  reachesHandler({ from, to, serial, topic }: Publication, name: string): boolean {
    if (to === 'others' && from === this.self) return false;
    if (this.handlers.of(topic).some((handler) => handler.name === name)) return true;
    return serial <= (this.removed.get(name)?.get(from) ?? 0);
  }
}

function keepNewest<Key>(map: Map<Key, unknown>, max: number): void {
  if (map.size > max) map.delete(map.keys().next().value as Key);
}
