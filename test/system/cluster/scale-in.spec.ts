/** The oldest nodes stop together, as in a blue/green deploy, and their application takes long to shut down. */
import { isOrdinaryRefusal } from '../../days/ledger/calls.js';
import type { Verb } from '../../days/story/notes.js';
import { act, UNTIMED, writeLoadedStory } from '../../support/loaded-stories.js';
import { playOnMesh } from '../../support/mesh-days.js';
import { expectWorkDone } from '../../support/real-days.js';

/** A request to a node by its name or by a key fails when that node stops. These calls leave the choice to the cluster. */
const VERBS: readonly Verb[] = ['set', 'count', 'deposit', 'forward', 'refund'];

it('from 6 and from 5 to 3 nodes under load, no call fails on the nodes that stay', async () => {
  const acts = [6, 3, 5, 3].map((to) => act({ type: 'resize', to, how: 'stop' }));
  const journal = await playOnMesh(
    'scale-in',
    writeLoadedStory({ backend: 'mesh', destroyMs: 7_000, ...UNTIMED }, ...acts),
  );
  expectWorkDone(journal);
  // The call of a run has no time, and ends when a user cancels that run.
  const usersCalls = journal.listRequests(...VERBS).filter(({ dueAt }) => dueAt > 0);
  const failures = usersCalls.flatMap(({ id, pid, verb, at }) => {
    const outcome = journal.outcomes.get(id);
    const isServing = outcome && at > journal.findGreen(pid) && outcome.at < journal.findStop(pid);
    return isServing && outcome.type === 'refused' && !isOrdinaryRefusal(verb, outcome.code)
      ? journal.describe({ verb, ...outcome })
      : [];
  });
  expect(failures).toEqual([]);
});
