/** A process that lives the days which its parent asks for, with the release that this folder imports. */
import { Day } from '../director/day.js';
import { drawStory } from '../story/draw-story.js';
import { VirtualStage } from '../virtual/virtual-stage.js';
import type { Take } from './compare.js';
import { measureDay, type Measures } from './measures.js';

const SEEDS_PER_TAKE = 1_000_003;

async function playDay({ seed, take }: Take): Promise<Measures> {
  const drawn = await drawStory(seed);
  // Both releases must run the same application.
  const story = {
    ...drawn,
    setup: { ...drawn.setup, perKey: undefined, postpones: false, seed: seed + take * SEEDS_PER_TAKE },
  };
  const stage = new VirtualStage(story.setup);
  const day = new Day(stage, story);
  process.on('uncaughtException', day.noteError);
  return measureDay(
    await day.live().finally(() => {
      process.off('uncaughtException', day.noteError);
      stage.close();
    }),
  );
}

Error.stackTraceLimit = 0;
// Without a listener for SIGTERM, each node warns that the shutdown hooks are off.
for (const event of ['SIGTERM', 'disconnect']) process.on(event, () => process.exit());
process.on('message', (take: Take) => void playDay(take).then((measures) => process.send?.(measures)));
