import { OnClusterSchedule } from '@nest-cluster/core';
import { BacklogStage } from './backlog.fixture.js';

let stage: BacklogStage;
afterEach(() => stage.cluster.close());

it.each([
  [{ delay: '1h' }, { delay: 0 }],
  [{ every: '1h' }, { every: '1s' }],
] as const)('a paused schedule with %j stays paused when it gets %j', async (before, after) => {
  stage = new BacklogStage('the index');
  stage.nodes = ['shop@a'];
  await stage.startWith(OnClusterSchedule('mail'));
  await stage.add(1, before);
  await stage.call((crons) => crons.pause('mail', 'n0'));
  await stage.add(1, after);
  await stage.cluster.advance(3_000);
  expect(stage.ticks).toEqual([]);
  await stage.call((crons) => crons.resume('mail', 'n0'));
  await stage.until(() => stage.ticks.length > 0);
});
