/** The listeners of this node, by names that are the same on all nodes. The leader drops a follower's call from one that it has too (L14). */
import { hashText } from '@nest-cluster/protocol';
import type { Runtime } from '../../ports/runtime.js';
import { REMOVED_MS, runFrom } from '../call-origin.js';

const REMOVED_MAX = 1_000;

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
  /** The monotonic time of the last event of each removed listener. */
  private readonly removed = new Map<string, number>();

  constructor(private readonly runtime: Runtime) {}

  add(name: string): NamedListener {
    const { counts, removed, runtime } = this;
    let heardAt: number | undefined;
    let isRemoved = false;
    counts.set(name, (counts.get(name) ?? 0) + 1);
    return {
      hear: (type, act) => {
        heardAt = runtime.mono();
        return runFrom({ kind: 'listener', name, type }, act);
      },
      remove: () => {
        if (isRemoved) return;
        isRemoved = true;
        const left = (counts.get(name) ?? 0) - 1;
        if (left > 0) counts.set(name, left);
        else counts.delete(name);
        if (heardAt === undefined) return;
        removed.delete(name);
        removed.set(name, heardAt);
        if (removed.size > REMOVED_MAX) removed.delete(removed.keys().next().value ?? '');
      },
    };
  }

  has(name: string): boolean {
    return this.counts.has(name) || this.runtime.mono() < (this.removed.get(name) ?? -Infinity) + REMOVED_MS;
  }
}
