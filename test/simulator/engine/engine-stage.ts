/** What all processes of a run on an engine share. */
import type { EngineMachines } from '@nest-cluster/core/internal';
import { seededRandom, type createHolder, type Random } from '@nest-cluster/protocol';
import { MemoryEngine } from '@nest-cluster/testing/internal';
import type { Violation } from '../checker.js';
import { Scheduler } from '../scheduler.js';

/** The machines of one build of the protocol. */
export type EngineBuild = EngineMachines & { readonly createHolder: typeof createHolder };

export class EngineStage {
  readonly scheduler = new Scheduler();
  readonly random: Random;
  readonly engine: MemoryEngine;
  /** Without eras, the engine stands for etcd or NATS. */
  readonly hasEras: boolean;
  /** Stands for the id of a single NATS server, which changes when the engine returns to an older state. */
  rollbacks = 0;
  violation: Violation | undefined;
  /** True time since which there was no fault and the cluster was whole. */
  calmSince = Infinity;
  lastId = 0;

  constructor(
    seed: number,
    readonly build: EngineBuild,
    private readonly print?: (line: string) => void,
  ) {
    const { scheduler } = this;
    this.random = seededRandom(seed);
    this.hasEras = this.random() < 0.75;
    const after = (ms: number, act: () => void): (() => void) => {
      let isCancelled = false;
      scheduler.in(ms, () => isCancelled || act());
      return () => void (isCancelled = true);
    };
    this.engine = new MemoryEngine({ runtime: { mono: () => scheduler.now, after }, textMax: 4_000 });
  }

  get now(): number {
    return this.scheduler.now;
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[Math.floor(this.random() * items.length)] as Item;
  }

  between(min: number, max: number): number {
    return min + this.random() * (max - min);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.scheduler.in(ms, resolve));
  }

  note(what: string): void {
    this.print?.(`${(this.now / 1_000).toFixed(3)} ${what}`);
  }

  violate(rule: string, what: string): void {
    this.violation ??= { rule, what, at: this.now };
  }
}
