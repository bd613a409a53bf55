/** The listeners of this node, by names that are the same on all nodes. The leader drops a follower's call from one that it has too (L14). */
import { hashText } from '@nest-cluster/protocol';
import type { Runtime } from '../../support/runtime.js';
import { dateSetUp, runFrom } from '../../methods/call-origin.js';
import { LastFirings } from '../../methods/last-firings.js';

export interface NamedListener {
  /** `act` handles an event of this type, so its calls come from this listener. */
  readonly hear: <Result>(type: string, act: () => Result) => Result;
  readonly remove: () => void;
}

/** Only its code tells one anonymous function from another. */
export function nameListener(label: string, listener: (event: never) => unknown): string {
  return listener.name ? label : `${label} ${hashText(String(listener))}`;
}

export class ListenerNames {
  private readonly counts = new Map<string, number>();
  private readonly removed = new LastFirings();
  private isStarting = true;

  constructor(private readonly runtime: Runtime) {}

  /** The bootstrap hooks have ended. */
  endStart(): void {
    this.isStarting = false;
  }

  add(name: string): NamedListener {
    const { counts, removed, runtime } = this;
    const since = dateSetUp(runtime.mono(), this.isStarting);
    let heardAt: number | undefined;
    let isRemoved = false;
    counts.set(name, (counts.get(name) ?? 0) + 1);
    return {
      hear: (type, act) => {
        heardAt = runtime.mono();
        return runFrom({ kind: 'listener', name, type, since }, act);
      },
      remove: () => {
        if (isRemoved) return;
        isRemoved = true;
        const left = (counts.get(name) ?? 0) - 1;
        if (left > 0) counts.set(name, left);
        else counts.delete(name);
        if (heardAt !== undefined) removed.note(name, heardAt);
      },
    };
  }

  /** Whether this node has the listener, or has had one that got an event since this monotonic time. */
  has(name: string, since: number): boolean {
    return this.counts.has(name) || this.removed.hasFiredSince(name, since);
  }
}
