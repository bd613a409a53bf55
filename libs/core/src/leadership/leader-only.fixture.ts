/** An application with a fake control plane, with or without controllers. */
import { Module, type Type } from '@nestjs/common';
import { ScheduleModule } from '@nestjs/schedule';
import { Test, type TestingModule } from '@nestjs/testing';
import type { ClusterStrategy } from '../backend/cluster-strategy.js';
import { ClusterModule } from '../module/cluster.module.js';
import { fakePlanes, nodeInfo, type FakePlane } from '../mesh/fakes.fixture.js';
import { CREATE_CONTROL_PLANE } from '../node/tokens.js';

const ALONE: ClusterStrategy = { name: 'alone', discover: () => Promise.resolve([]) };

export interface LeaderOnlyApp {
  readonly module: TestingModule;
  /** Makes this node the leader. */
  readonly lead: (token?: number) => void;
  /** Makes the node with this name the leader. */
  readonly leadElsewhere: (name: string) => void;
}

/** `waitMs`: how long a call waits for the first election. */
export async function leaderOnlyApp(
  providers: Type[],
  controllers: Type[] = [],
  waitMs = 10,
): Promise<LeaderOnlyApp> {
  const planes: FakePlane[] = [];
  @Module({
    imports: [
      ClusterModule.forRoot({ name: 'me', strategy: ALONE, store: { writeTimeoutMs: waitMs } }),
      ScheduleModule.forRoot(),
    ],
    providers: providers.map((provide) =>
      provide.name.startsWith('FromFactory') ? { provide, useFactory: () => new provide() } : provide,
    ),
    controllers,
  })
  class App {}
  const module = await Test.createTestingModule({ imports: [App] })
    .overrideProvider(CREATE_CONTROL_PLANE)
    .useValue(fakePlanes(planes))
    .compile();
  return {
    module,
    lead: (token = 1) => planes[0]?.lead(token, Number.MAX_SAFE_INTEGER),
    leadElsewhere: (name) => {
      const [plane] = planes;
      if (plane === undefined) return;
      const node = nodeInfo(name);
      plane.show({ leader: { node, token: 1 } });
    },
  };
}
