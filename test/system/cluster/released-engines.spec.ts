/** A loaded cluster of the last release that runs on one URL rolls to the current build, and back. */
import { ENGINES } from '../engines/engines.js';
import { playOnEngine } from '../../support/engine-days.js';
import { writeUpdate } from '../../support/loaded-stories.js';
import { expectWorkDone } from '../../support/real-days.js';

for (const engine of ENGINES.filter(({ name }) => name === 'PostgreSQL' || name === 'Redis'))
  engine.describe(`a loaded cluster of the last release on ${engine.name}`, () => {
    it.concurrent('rolls to the current build and back', async () => {
      const story = writeUpdate({ backend: 'engine' }, 'startFirst', 'last');
      expectWorkDone(await playOnEngine('update', story, engine));
    });
  });
