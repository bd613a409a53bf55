/** A cluster in virtual time whose nodes have one decorated method. */
import type { Type } from '@nestjs/common';
import { ClusterCrons, type ClusterOptions, type ClusterTick } from '@nest-cluster/core';
import { ClusterTestingModule, type NodesOptions, type TestNode } from '@nest-cluster/testing';

export type SeenTick = ClusterTick & { readonly node: string; readonly at: number };

export const aborted = ({ signal }: ClusterTick): Promise<never> =>
  new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason as Error)));

export class JobStage {
  readonly ticks: SeenTick[] = [];
  /** The nodes whose providers were destroyed. */
  readonly destroyed: string[] = [];
  work: (tick: SeenTick) => unknown = () => undefined;
  /** For each node, the decorators of each of its methods. */
  methods: (node: string) => readonly (readonly MethodDecorator[])[] = () => [];
  /** The name of the class of each node's methods. */
  className: (node: string) => string = () => 'Jobs';
  nodes = ['shop@a', 'shop@b', 'shop@c'];
  cluster!: ClusterTestingModule;

  constructor(private readonly setting: Pick<NodesOptions, 'backend' | 'seed' | 'logger' | 'disks'> = {}) {}

  async start(methods: JobStage['methods'], options: ClusterOptions = {}): Promise<void> {
    this.methods = methods;
    this.cluster = await ClusterTestingModule.start({
      seed: 1,
      ...this.setting,
      nodes: this.nodes,
      options,
      module: (node, name) => ({
        imports: [node],
        providers: this.methods(name).map((each) => this.provider(name, each)),
      }),
    });
  }

  get leader(): TestNode {
    return this.cluster.leader as TestNode;
  }

  get crons(): ClusterCrons {
    return (this.cluster.nodes.find((node) => node.isRunning) as TestNode).get(ClusterCrons);
  }

  call<Result>(call: (crons: ClusterCrons) => Promise<Result>): Promise<Result> {
    return this.cluster.finish(call(this.crons));
  }

  until(holds: () => unknown): Promise<void> {
    return this.cluster.eventually(String(holds), holds, 60_000);
  }

  /** The message of this warning on each running node that has it. */
  warnings(code: string): string[] {
    const all = this.cluster.nodes.flatMap((node) => (node.isRunning ? node.cluster.warnings : []));
    return all.filter((warning) => warning.code === code).map(({ message }) => message);
  }

  /** Restarts the nodes that do not lead with these methods. */
  async giveFollowers(methods: ReturnType<JobStage['methods']>): Promise<void> {
    const { leader } = this;
    this.methods = (name) => (name === leader.name ? [] : methods);
    for (const node of this.cluster.nodes.filter((other) => other !== leader)) await this.restart(node);
  }

  async restart(node: TestNode): Promise<void> {
    await node.stop();
    await node.start();
    await this.cluster.settled();
  }

  private provider(node: string, decorators: readonly MethodDecorator[]): Type {
    const run = (tick: ClusterTick): unknown => {
      // A tick may run before `start` has resolved.
      const seen = Object.assign(tick, { node, at: this.cluster?.now ?? 0 });
      this.ticks.push(seen);
      return this.work(seen);
    };
    const { destroyed } = this;
    class Jobs {
      readonly configured = '*/2 * * * * *';
      run(tick: ClusterTick): unknown {
        return run(tick);
      }
      onModuleDestroy(): void {
        destroyed.push(node);
      }
    }
    const descriptor = Object.getOwnPropertyDescriptor(Jobs.prototype, 'run');
    Object.defineProperty(
      Jobs.prototype,
      'run',
      Reflect.decorate([...decorators], Jobs.prototype, 'run', descriptor),
    );
    return Object.defineProperty(Jobs, 'name', { value: this.className(node) });
  }
}
