/** Operations that wait for the replica, by id: writes, choices, dry runs. */
import { Fifo, TransientMap, type ClusterError } from '@nest-cluster/protocol';
import type { Durations } from '../../support/durations.js';
import { Samples } from '../../support/samples.js';
import type { Runtime } from '../../support/runtime.js';

interface Pending {
  readonly id: number;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
  /** Undefined for an operation that does not count in the durations of writes. */
  readonly since: number | undefined;
}

export class PendingWrites {
  /** Most operations end in their order, and a queue is cheaper than a map. */
  private readonly queue = new Fifo<Pending>();
  private readonly overtaken = new TransientMap<number, Pending>();
  private id = 0;
  private readonly samples = new Samples();

  constructor(private readonly runtime: Runtime) {}

  /** The id that `begin` assigned last. */
  get lastId(): number {
    return this.id;
  }

  /** Returns a promise for the operation with the next id. */
  begin(isTimed = true): Promise<void> {
    const id = ++this.id;
    return new Promise((resolve, reject) => {
      this.queue.push({ id, resolve, reject, since: isTimed ? this.runtime.mono() : undefined });
    });
  }

  done(id: number): void {
    const waiting = this.take(id);
    if (waiting === undefined) return;
    if (waiting.since !== undefined) this.samples.add(this.runtime.mono() - waiting.since);
    waiting.resolve();
  }

  failed(id: number, error: ClusterError): void {
    this.take(id)?.reject(error);
  }

  failAll(error: ClusterError): void {
    for (const [id] of this.overtaken) this.failed(id, error);
    while (this.queue.size > 0) this.queue.shift()?.reject(error);
  }

  /** How long finished operations waited. */
  durations(): Durations {
    return this.samples.read();
  }

  private take(id: number): Pending | undefined {
    const { queue, overtaken } = this;
    for (let first = queue.first; first !== undefined && first.id <= id; first = queue.first) {
      queue.shift();
      if (first.id === id) return first;
      overtaken.set(first.id, first);
    }
    const write = overtaken.get(id);
    overtaken.delete(id);
    return write;
  }
}
