/** Operations that wait for the replica, by id: writes, choices, dry runs. */
import { TransientMap, type ClusterError } from '@nest-cluster/protocol';
import type { Durations } from '../../ports/durations.js';
import { Samples } from '../samples.js';
import type { Runtime } from '../../ports/runtime.js';

interface Pending {
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
  readonly since: number;
}

export class PendingWrites {
  private readonly pending = new TransientMap<number, Pending>();
  private id = 0;
  private readonly samples = new Samples();

  constructor(private readonly runtime: Runtime) {}

  /** The id that `begin` assigned last. */
  get lastId(): number {
    return this.id;
  }

  /** Returns a promise for the operation with the next id. */
  begin(): Promise<void> {
    const id = ++this.id;
    return new Promise((resolve, reject) => {
      this.pending.set(id, { resolve, reject, since: this.runtime.mono() });
    });
  }

  done(id: number): void {
    const waiting = this.take(id);
    if (waiting === undefined) return;
    this.samples.add(this.runtime.mono() - waiting.since);
    waiting.resolve();
  }

  failed(id: number, error: ClusterError): void {
    this.take(id)?.reject(error);
  }

  failAll(error: ClusterError): void {
    for (const [id] of this.pending) this.failed(id, error);
  }

  /** How long finished operations waited. */
  durations(): Durations {
    return this.samples.read();
  }

  private take(id: number): Pending | undefined {
    const write = this.pending.get(id);
    this.pending.delete(id);
    return write;
  }
}
