/** A loaded cluster of the last release that runs on one URL rolls to the current build, and back. */
import { describeAllEngines, pickEngines } from '../engines/engines.js';
import { playOnEngine } from '../../support/engine-days.js';
import { writeUpdate } from '../../support/loaded-stories.js';
import { expectWorkDone } from '../../support/real-days.js';

describeAllEngines('a loaded cluster of the last release', () => {
  it.concurrent.each(pickEngines('PostgreSQL', 'Redis'))(
    'rolls to the current build and back on $name',
    async (engine) => {
      const story = writeUpdate({ backend: 'engine' }, 'startFirst', 'last');
      const journal = await playOnEngine('update', story, engine);
      expectWorkDone(journal);
      expect(journal.list('log').filter(({ text }) => text.includes('INCOMPLETE'))).toEqual([]);
    },
  );
});
