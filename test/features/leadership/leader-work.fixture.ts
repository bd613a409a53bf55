import type { Provider } from '@nestjs/common';
import { ScheduleModule } from '@nestjs/schedule';
import { RUNTIME, type Runtime } from '@nest-cluster/core/internal';
import { ClusterTestingModule, type ClusterTestingOptions, type TestNode } from '@nest-cluster/testing';
import { followRealTime, followVirtualTime } from '../../support/global-timers.js';

export const BACKENDS = ['mesh', 'engine'] as const;

/** With this provider, the timers of Nest follow the time of the cluster. */
export const VIRTUAL_TIMERS: Provider = {
  provide: 'timers',
  inject: [RUNTIME],
  useFactory: (runtime: Runtime) => followVirtualTime(runtime),
};

/** The cluster of the current test, with the warnings and errors of its log. */
export const stage = {
  cluster: undefined as unknown as ClusterTestingModule,
  lines: [] as string[],
  sleep: (_ms: number): Promise<void> => Promise.resolve(),

  async start(
    providers: Provider[] | ((name: string) => Provider[]),
    options: Partial<ClusterTestingOptions> = {},
    schedule: (name: string) => Parameters<typeof ScheduleModule.forRoot>[0] = () => undefined,
  ): Promise<ClusterTestingModule> {
    const lines: string[] = (stage.lines = []);
    const note = (line: unknown): void =>
      void (String(line).includes('shutdown hooks') || lines.push(String(line)));
    // The timers of a runtime outlive its node.
    const clock = {
      provide: 'clock',
      inject: [RUNTIME],
      useFactory: ({ after }: Runtime) =>
        (stage.sleep = (ms) => new Promise((resolve) => after(ms, resolve))),
    };
    return (stage.cluster = await ClusterTestingModule.start({
      seed: 1,
      logger: { log: () => undefined, warn: note, error: note },
      ...options,
      module: (node, name) => ({
        imports: [node, ScheduleModule.forRoot(schedule(name))],
        providers: [clock, ...(Array.isArray(providers) ? providers : providers(name))],
      }),
    }));
  },

  get followers(): TestNode[] {
    return stage.cluster.nodes.filter((node) => node.isRunning && node !== stage.cluster.leader);
  },

  cutOff(node: TestNode): void {
    const { cluster } = stage;
    cluster.split(
      [node.name],
      cluster.nodes.filter((other) => other !== node).map(({ name }) => name),
    );
  },

  async replace(node: TestNode): Promise<void> {
    await node.stop();
    await node.start();
    await stage.cluster.settled();
  },
};

afterEach(async () => {
  await stage.cluster?.close();
  followRealTime();
});
