/** New generated days with real processes. `DAYS_SEED` sets the first seed, and `DAYS_ON_SERVERS` their number on each server and on a mesh. */
import { randomInt } from 'node:crypto';
import { EngineWiring } from '../../days/real/engine-wiring.js';
import { drawStory } from '../../days/story/draw-story.js';
import { RECIPES, type Act, type Backend, type Story } from '../../days/story/story.js';
import { ENGINES } from '../../system/engines/engines.js';
import { DAYS_MS } from '../../support/days.js';
import { playOnMesh } from '../../support/mesh-days.js';
import { expectWorkDone, playStory } from '../../support/real-days.js';

const first = Number(process.env['DAYS_SEED'] ?? randomInt(1_000_000_000));
const length = Number(process.env['DAYS_ON_SERVERS'] ?? 2);

/** Real time is dear, so a day has all recipes, and no long waits. */
async function drawShortStory(
  seed: number,
  backend: Backend = seed % 2 === 0 ? 'engine' : 'indexed',
): Promise<Story> {
  const story = await drawStory(seed, backend);
  return {
    ...story,
    recipes: RECIPES,
    acts: story.acts.map(shortenAct),
    setup: { ...story.setup, jitterMs: 2_000 },
  };
}

function shortenAct(act: Act): Act {
  const { ms, thenMs, meanwhile = [] } = act;
  return {
    ...act,
    ms: Math.min(ms, 25_000),
    thenMs: Math.min(thenMs, 10_000),
    meanwhile: meanwhile.map(shortenAct),
  };
}

for (const engine of ENGINES.filter(({ name }) => name === 'PostgreSQL' || name === 'Redis'))
  engine.describe(`generated days on ${engine.name}`, () => {
    it.each(Array.from({ length }, (_, index) => first + index))(
      'gets the work of seed %i done',
      async (seed) => {
        const story = await drawShortStory(seed);
        const server = await engine.start();
        const wiring = new EngineWiring({ server, urlAt: engine.urlAt, latencyMs: story.setup.latencyMs });
        try {
          expectWorkDone(await playStory(`${engine.name}-${seed}`, story, wiring));
        } finally {
          await server.close();
        }
      },
      DAYS_MS,
    );
  });

/** A mesh waits until it is green between its steps, so seven acts would take minutes. */
const MESH_ACTS_MAX = 3;

/** The disks of a real mesh cannot be disturbed. */
function omitOutages(acts: readonly Act[] = []): Act[] {
  return acts
    .filter(({ type }) => type !== 'outage')
    .map((act) => ({ ...act, meanwhile: omitOutages(act.meanwhile) }));
}

describe('generated days on a mesh', () => {
  it.concurrent.each(Array.from({ length }, (_, index) => first + index))(
    'gets the work of seed %i done',
    async (seed) => {
      const story = await drawShortStory(seed, seed % 2 === 0 ? 'mesh' : 'disks');
      expectWorkDone(
        await playOnMesh(`mesh-${seed}`, { ...story, acts: omitOutages(story.acts).slice(0, MESH_ACTS_MAX) }),
      );
    },
    DAYS_MS,
  );
});
