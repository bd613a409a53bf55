/** Deploys and changes of the number of nodes, with each process on a host of its own, under load (V1 to V8). */
import type { Journal } from '../../days/ledger/journal.js';
import type { Story } from '../../days/story/story.js';
import {
  heal,
  insist,
  judgeMutant,
  kill,
  listLosses,
  playOnMesh,
  reach,
  split,
  start,
  stop,
  work,
  writeMeshStory,
} from '../../support/mesh-days.js';
import { expectWorkDone } from '../../support/real-days.js';

const NEW_NODES_WAIT = [
  work(1, 2, 3),
  split([1, 2, 3], [4, 5, 6]),
  start(4, 5, 6),
  reach('following', 4, 5, 6),
  { ...reach('CLUSTER_FOUNDING_WAITS', 4), ms: 15_000 },
];
const GENERATIONS = writeMeshStory(
  { mesh: { strategy: 'file', size: 3 } },
  ...NEW_NODES_WAIT,
  heal(),
  work(4, 5, 6),
  start(7, 8),
  work(7, 8),
  stop(1, 2, 3, 4, 5),
  work(6, 7, 8),
  kill(6, 7),
  start(9, 10),
  work(8, 9, 10),
);

async function play(name: string, story: Story, hasLeaseHost = false): Promise<Journal> {
  const journal = await playOnMesh(name, story, { hasLeaseHost });
  expectWorkDone(journal);
  return journal;
}

it.concurrent(
  'with a size, new nodes wait for old ones, eight shrink to three, and two killed ones are replaced without an operator',
  async () => {
    expectWorkDone(await playOnMesh('generations', GENERATIONS));
  },
);

it.concurrent('with lostMajority discovery, the survivors recover by themselves', async () => {
  const story = writeMeshStory(
    { size: 4, mesh: { strategy: 'file', lostMajority: 'discovery' } },
    work(1, 2, 3, 4),
    kill(1, 2, 3),
    work(4),
  );
  expect(listLosses(await play('discovery', story))).toEqual(['votersLost']);
});

it.concurrent(
  'without a size, a rolling update loses nothing, and one call recovers the rest after five of eight nodes are killed',
  async () => {
    const story = writeMeshStory(
      { mesh: { strategy: 'file' } },
      ...[1, 2, 3].flatMap((old) => [start(old + 3), work(old + 3), stop(old)]),
      start(7, 8, 9, 10, 11),
      reach('green', 7, 8, 9, 10, 11),
      kill(4, 5, 6, 7, 8),
      reach('CLUSTER_MAJORITY_LOST', 9),
      insist('recover', 9),
      work(9, 10, 11),
    );
    expect(listLosses(await play('recovery', story))).toEqual(['votersLost']);
  },
);

it.concurrent(
  'with a lease in an engine, new nodes behind a cut decide nothing even as leaders, and one survivor continues by itself',
  async () => {
    const story = writeMeshStory(
      { size: 2, mesh: { strategy: 'file' } },
      work(1, 2),
      split([1, 2], [3, 4]),
      start(3, 4),
      reach('CLUSTER_FOUNDING_WAITS', 3),
      reach('leading', 3, 4),
      reach('following', 3, 4),
      heal(),
      work(1, 2, 3, 4),
      reach('green', 1, 2, 3, 4),
      kill(1, 2, 3),
      work(4),
    );
    const journal = await play('lease', story, true);
    expect(listLosses(journal)).toEqual(['votersLost']);
    const healedAt = journal.list('split')[0]?.until ?? Infinity;
    const writes = journal.listRequests('set', 'count', 'deposit');
    expect(writes.filter(({ pid, doneAt }) => pid > 2 && doneAt < healedAt)).toEqual([]);
  },
);

it.concurrent('one replica is updated by starting the new process first', async () => {
  const story = writeMeshStory(
    { size: 1, mesh: { strategy: 'file', size: 1 } },
    ...[1, 2].flatMap((old) => [start(old + 1), work(old + 1), stop(old), work(old + 1)]),
  );
  expect(listLosses(await play('one-replica', story))).toEqual([]);
});

it.concurrent('with sizeMin 1, one of three nodes continues after the others have shut down', async () => {
  const story = writeMeshStory(
    { mesh: { strategy: 'file', size: 3, sizeMin: 1 } },
    stop(1, 2),
    work(3),
    start(4, 5),
  );
  expect(listLosses(await play('size-min', story))).toEqual([]);
});

it.concurrent('with a lease in an engine, the next node warns after all have stopped', async () => {
  const story = writeMeshStory(
    { size: 2, mesh: { strategy: 'file' } },
    stop(1, 2),
    start(3),
    reach('CLUSTER_DECISIONS_LOST', 3),
  );
  // The store is gone, so only the leader's work is owed.
  expect(listLosses(await play('restarted', { ...story, recipes: ['feed'] }, true))).toEqual(['restarted']);
});

it.concurrent(
  'finds a build in which new nodes found a cluster although a listed address is silent',
  async () => {
    const fault = 'new nodes found a cluster although a listed address is silent';
    expect(await judgeMutant(fault, GENERATIONS, NEW_NODES_WAIT)).toContain('two have the feed');
  },
);
