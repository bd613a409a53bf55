import { Logger } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { createDataPlane, type DataPlane } from './data-plane/data-plane.js';
import { until } from '../support/until.fixture.js';
import { Cluster } from '../membership/cluster.js';
import { ClusterModule } from '../module/cluster.module.js';
import { fakePlanes, type FakePlane } from './fakes.fixture.js';
import { CREATE_CONTROL_PLANE, CREATE_DATA_PLANE } from '../node/tokens.js';

describe('a store that lags behind', () => {
  beforeEach(() => Logger.overrideLogger(false));

  it('keeps the cluster from being green (N7)', async () => {
    const planes: DataPlane[] = [];
    const controls: FakePlane[] = [];
    // The fake control plane keeps no list of voters.
    const module = await Test.createTestingModule({ imports: [ClusterModule.forRoot({ singleHost: false })] })
      .overrideProvider(CREATE_CONTROL_PLANE)
      .useValue(fakePlanes(controls))
      .overrideProvider(CREATE_DATA_PLANE)
      .useValue((...config: Parameters<typeof createDataPlane>) => {
        const plane = createDataPlane(...config);
        planes.push(plane);
        return plane;
      })
      .compile();
    const app = await module.createNestApplication().init();
    try {
      const cluster = app.get(Cluster);
      controls[0]?.lead(1, Infinity);
      await until(() => cluster.state === 'green', 'the cluster is green');
      const lag = jest.replaceProperty(planes[0]?.store as { isLagging: boolean }, 'isLagging', true);
      expect(cluster.state).toBe('yellow');
      lag.restore();
      expect(cluster.state).toBe('green');
    } finally {
      await app.close();
    }
  });
});
