/**
 * Ephemeral entries of all processes, and clients that write and delete at random. Observes processes like a
 * checker.
 */
import { EPHEMERAL_DEFAULTS, seededRandom } from '@nest-cluster/protocol';
import type { EphemeralOptions, NodeEvent, Random } from '@nest-cluster/protocol';
import type { Checker } from '../checker.js';
import { Network } from '../network.js';
import type { Process } from '../process.js';
import { pick } from '../settings.js';
import type { World } from '../world.js';
import type { EphemeralImplementation } from './ephemeral-implementation.js';
import { EphemeralNode } from './ephemeral-node.js';

const KEYS = 12;
const PACE_MS = 60;

/** A write or delete of a client. */
export interface Write {
  readonly at: number;
  readonly text: string | undefined;
}

export class EphemeralFleet implements Checker {
  readonly nodes = new Map<Process, EphemeralNode>();
  /** Writes of each node by key, latest last. */
  readonly writes = new Map<EphemeralNode, Map<string, Write[]>>();
  readonly random: Random;
  /** Called for each write of a client. */
  wrote: (node: EphemeralNode, key: string) => void = () => {};
  readonly network: Network;
  private readonly options: EphemeralOptions;
  private isWorking = false;
  private count = 0;

  constructor(
    readonly world: World,
    private readonly implementation: EphemeralImplementation,
  ) {
    this.random = seededRandom(world.settings.seed ^ 0xe9);
    this.network = new Network(world.scheduler, world.conditions);
    // Small limits test the paths for changes that exceed the log or a message.
    const isTight = this.random() < 0.5;
    this.options = { ...EPHEMERAL_DEFAULTS, ...(isTight && { logMax: 4, partBytes: 400 }) };
    world.trace?.fault(0, `ephemeral entries ${JSON.stringify(this.options)}`);
  }

  get living(): EphemeralNode[] {
    return [...this.nodes.values()];
  }

  started(process: Process): void {
    const { world, implementation, network, options } = this;
    const node = new EphemeralNode(process, implementation.createEphemeral({ self: process.info, options }), {
      scheduler: world.scheduler,
      network,
      textOf: (value) => implementation.textOf(value),
      violation: (rule, what) => world.violate(rule, what),
      note: (at, what) => world.trace?.fault(world.scheduler.now, `entries of ${at.name}: ${what}`),
    });
    this.nodes.set(process, node);
    this.writes.set(node, new Map());
    node.start();
  }

  ended(process: Process): void {
    const node = this.nodes.get(process);
    if (node === undefined) return;
    this.nodes.delete(process);
    this.writes.delete(node);
    node.end();
  }

  event(process: Process, event: NodeEvent): void {
    this.nodes.get(process)?.event(event);
  }

  healed(): void {
    this.isWorking = false;
    for (const node of this.living) node.links.drainAll();
  }

  startClients(): void {
    if (this.isWorking) return;
    this.isWorking = true;
    this.next();
  }

  write(node: EphemeralNode, key: string, text: string | undefined): void {
    if (!node.isResponsive) return;
    const writes = this.writes.get(node)?.get(key) ?? [];
    writes.push({ at: this.world.scheduler.now, text });
    this.writes.get(node)?.set(key, writes);
    node.write(key, text === undefined ? undefined : this.implementation.valueOf(text));
    this.wrote(node, key);
  }

  /** Writes several hundred entries of one node in one turn. */
  writeMany(node: EphemeralNode): void {
    const isDelete = this.random() < 0.4;
    for (let key = 0; key < 300; key++) this.write(node, `many${key}`, isDelete ? undefined : this.word());
  }

  private next(): void {
    const { world, random } = this;
    world.scheduler.in(-PACE_MS * Math.log(1 - random()), () => {
      if (!this.isWorking) return;
      const node = pick(this.living, random);
      if (node !== undefined && random() < 0.01) this.writeMany(node);
      else if (node !== undefined)
        this.write(node, `key${Math.floor(random() * KEYS)}`, random() < 0.4 ? undefined : this.word());
      this.next();
    });
  }

  private word(): string {
    return `w${this.count++}`;
  }
}
