/** Plays stories on real engines. */
import { join } from 'node:path';
import type { Journal } from '../days/ledger/journal.js';
import { EngineWiring, type Venue } from '../days/real/engine-wiring.js';
import type { Setup, Story } from '../days/story/story.js';
import type { Engine } from '../system/engines/engines.js';
import { DAYS } from './days.js';
import { bundleNodes } from './update-days.js';
import { playStory } from './real-days.js';

/** No process can reach another. That needs `unshare` and `ip`. */
export const ISOLATED = { door: join(DAYS, 'real/door.js') };

/** Starts a server for this story alone. */
export async function playOnEngine(
  name: string,
  story: Story,
  engine: Engine,
  venue: Pick<Venue, 'door'> = {},
): Promise<Journal> {
  const setup: Setup = { ...story.setup, hidesKills: engine.name === 'etcd' };
  const server = await engine.start();
  try {
    return await playOnVenue(
      `${name} on ${engine.name}`,
      { ...story, setup },
      { server, urlAt: engine.urlAt, ...venue },
    );
  } finally {
    await server.close();
  }
}

export async function playOnVenue(
  name: string,
  story: Story,
  venue: Omit<Venue, 'latencyMs'>,
): Promise<Journal> {
  const findProgram = await bundleNodes(story);
  return playStory(
    name,
    story,
    new EngineWiring({ ...venue, latencyMs: story.setup.latencyMs }),
    findProgram,
  );
}
