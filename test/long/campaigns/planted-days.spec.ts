/** The days find each planted fault. A search begins at the seed that found it last, and ends at its first find. */
import { join } from 'node:path';
import { describeFaults } from '../../days/ledger/ledger.js';
import { buildWithPlants } from '../../days/plants/planted-build.js';
import { PLANTS } from '../../days/plants/plants.js';
import { EngineWiring } from '../../days/real/engine-wiring.js';
import type { Story } from '../../days/story/story.js';
import { DAYS_MS, runDays } from '../../support/days.js';
import {
  act,
  ROLL_CALL,
  UNTIMED,
  writeBusyDay,
  writeLoadedStory,
  writeUpdate,
} from '../../support/loaded-stories.js';
import { playStory } from '../../support/real-days.js';
import { bundleNodes } from '../../support/update-days.js';
import { describeRedis, startRedis } from '../../system/engines/redis-server.js';

let folder: string;

jest.setTimeout(DAYS_MS + 60_000);
beforeAll(() => void (folder = buildWithPlants(join(__dirname, '../../..'))));

it.each(Object.entries(PLANTS).filter(([, { seed }]) => seed !== undefined))(
  'finds that %s',
  async (name, { fault, seed }) => {
    const args = ['--seed', String(seed), '--days', '400', '--until', fault];
    expect(await runDays(args, folder, { DAYS_PLANT: name })).toContain(fault);
  },
);

const SETUP = { backend: 'engine', size: 2, ...UNTIMED } as const;
const update = writeUpdate(SETUP, 'startFirst', 'last');
const STORIES: Readonly<Record<string, Story>> = {
  'an engine that has lost its data grants locks at once': writeLoadedStory(
    SETUP,
    ROLL_CALL,
    act({ type: 'wipe' }),
    ROLL_CALL,
  ),
  'the locks of this build have other names': {
    ...update,
    acts: update.acts.slice(0, update.acts.findIndex(({ type }) => type === 'roll') + 1),
  },
  'a refused write does not name the overload': writeBusyDay(SETUP, 1),
};

describeRedis('with real processes', () => {
  it.concurrent.each(Object.entries(PLANTS).filter(([, { seed }]) => seed === undefined))(
    'finds that %s',
    async (name, { fault }) => {
      const story = STORIES[name];
      if (story === undefined) throw new Error('the plant has neither a seed nor a story');
      const findProgram = await bundleNodes(story);
      const server = await startRedis();
      try {
        const wiring = new EngineWiring({
          server,
          urlAt: (port) => `redis://127.0.0.1:${port}`,
          latencyMs: 0,
          env: { DAYS_PLANT: name },
        });
        const journal = await playStory(name, { ...story, lacksEvening: true }, wiring, (launch) =>
          launch.code.isFormer ? findProgram(launch) : join(folder, 'real/node.js'),
        );
        expect(describeFaults(journal).join('\n')).toContain(fault);
      } finally {
        await server.close();
      }
    },
  );
});
