/** Replicas under load that can reach only their engine come and go (G1, G2, G5, G6). */
import type { Ending } from '../../days/story/story.js';
import { describeAllEngines, pickEngines, type Engine } from '../../system/engines/engines.js';
import { scaleCampaign } from '../../support/campaign-size.js';
import { ISOLATED, playOnEngine } from '../../support/engine-days.js';
import { act, listDownReasons, UNTIMED, writeLoadedStory } from '../../support/loaded-stories.js';
import { expectWorkDone } from '../../support/real-days.js';

async function expectScaling(engine: Engine, most: number): Promise<void> {
  const scale = (how: Ending, ...sizes: number[]) => sizes.map((to) => act({ type: 'resize', to, how }));
  const acts = [...scale('stop', 1, most, 1, 0), ...scale('kill', most, 1, 0, 3)];
  // Half of the engines have jobs that run at most once.
  const options = ['Redis', 'etcd'].includes(engine.name) ? ({ guarantee: 'atMostOnce' } as const) : {};
  const story = {
    ...writeLoadedStory({ backend: 'engine', size: 1, pace: 2, ...UNTIMED }, ...acts),
    options,
  };
  const journal = await playOnEngine('scaling', story, engine, ISOLATED);
  expectWorkDone(journal);
  expect(listDownReasons(journal)).toEqual(['failed', 'left']);
}

// Twelve replicas use two cores up, so only smaller clusters run at once.
describeAllEngines('scaling by SIGTERM, and again by SIGKILL', () => {
  const most = Math.max(5, scaleCampaign(12));
  (most > 5 ? it : it.concurrent).each(pickEngines('Redis', 'etcd', 'NATS'))(
    `reaches ${most}, 1 and 0 replicas on $name`,
    (engine) => expectScaling(engine, most),
  );
  it.each(pickEngines('PostgreSQL'))('reaches 12, 1 and 0 replicas on $name', (engine) =>
    expectScaling(engine, 12),
  );
});
