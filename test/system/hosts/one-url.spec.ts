/** Replicas that can reach only their engine (G1). The long tests have more of them, and more faults. */
import { describeAllEngines, ENGINES, type Engine } from '../engines/engines.js';
import { ISOLATED, playOnEngine } from '../../support/engine-days.js';
import { act, listDownReasons, ROLL_CALL, UNTIMED, writeLoadedStory } from '../../support/loaded-stories.js';
import { expectWorkDone } from '../../support/real-days.js';

const story = writeLoadedStory(
  { backend: 'engine', size: 2, pace: 3, ...UNTIMED },
  ROLL_CALL,
  act({ type: 'resize', to: 1, how: 'kill' }),
);

// Most of the time is spent waiting for leases and sessions, so the engines run at once.
describeAllEngines('one URL', () => {
  it.concurrent.each(ENGINES)(
    '$name works with two replicas, and with the one that is left after a kill',
    async (engine: Engine) => {
      const journal = await playOnEngine('one URL', story, engine, ISOLATED);
      expectWorkDone(journal);
      expect(listDownReasons(journal)).toEqual(['failed']);
      // Only etcd cannot show that the connection of a killed replica has closed.
      if (engine.name !== 'etcd')
        expect(journal.list('log').filter(({ text }) => text.includes('for its run on'))).toEqual([]);
    },
  );
});
