/** Replicas under load that can reach only their engine come and go (G1, G2, G5, G6). */
import type { Ending } from '../../days/story/story.js';
import { describeEngines } from '../../system/engines/engines.js';
import { scaleCampaign } from '../../support/campaign-size.js';
import { ISOLATED, playOnEngine } from '../../support/engine-days.js';
import { act, listDownReasons, UNTIMED, writeLoadedStory } from '../../support/loaded-stories.js';
import { expectWorkDone } from '../../support/real-days.js';

describeEngines((engine) => {
  const most = engine.name === 'PostgreSQL' ? 12 : Math.max(5, scaleCampaign(12));
  const scale = (how: Ending, ...sizes: number[]) => sizes.map((to) => act({ type: 'resize', to, how }));

  it(`scales from 1 to ${most}, 1 and 0 replicas by SIGTERM, and again by SIGKILL`, async () => {
    const acts = [...scale('stop', 1, most, 1, 0), ...scale('kill', most, 1, 0, 3)];
    // The starts of twelve replicas use two cores up.
    const story = writeLoadedStory({ backend: 'engine', size: 1, ...UNTIMED }, ...acts);
    const journal = await playOnEngine('scaling', story, engine, ISOLATED);
    expectWorkDone(journal);
    expect(listDownReasons(journal)).toEqual(['failed', 'left']);
  });
});
