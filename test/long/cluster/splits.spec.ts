/** Faults of the network and of processes on a real mesh. The opening of a story also shows that the ledger finds a mutant there. */
import type { Act, Story } from '../../days/story/story.js';
import {
  call,
  heal,
  insist,
  judgeMutant,
  listLosses,
  playOnMesh,
  reach,
  split,
  start,
  stop,
  vanish,
  work,
  writeMeshStory,
} from '../../support/mesh-days.js';
import { expectWorkDone } from '../../support/real-days.js';

const LEADER_IS_CUT_OFF: Act[] = [{ type: 'cut', who: 'leader', isSilent: true, ms: 14_000, thenMs: 15_000 }];
const FAULTS = writeMeshStory(
  { mesh: { strategy: 'gossip', size: 3 } },
  ...LEADER_IS_CUT_OFF,
  reach('green', 1, 2, 3),
  { type: 'slow', latencyMs: 600, ms: 6_000, thenMs: 1_000 },
  { type: 'stepDown', ms: 0, thenMs: 2_000 },
  { type: 'block', who: 'leader', ms: 6_000, thenMs: 7_000 },
  { ...split([1, 2], [2, 3]), thenMs: 6_000 },
  heal(),
  { type: 'flap', who: 'leader', ms: 4_000, thenMs: 0 },
  { type: 'restart', who: 'leader', how: 'vanish', ms: 0, thenMs: 0 },
);

/** Until it notices the cut, the node takes writes that nobody else gets. */
const WRITER_DIES_ALONE = [
  call('set', 10, 2),
  split([1], [2, 3]),
  call('set', 3, 1),
  vanish(1),
  heal(1_500),
  start(1),
  reach('green', 1, 2, 3),
];
const RESTARTS: Story = {
  ...writeMeshStory(
    { keepsNames: true, mesh: { strategy: 'static' } },
    ...WRITER_DIES_ALONE,
    split([1, 2], [3]),
    reach('apart', 1, 2, 3),
    reach('red', 3),
    call('jot', 3, 3),
    ...[1, 2].flatMap((host) => [stop(host), start(host), insist('set', host)]),
    heal(),
  ),
  // A restart beside a node that is cut off takes the majority from conditional entries, so this story has only plain ones.
  recipes: ['feed', 'entries', 'messages'],
};

const SIDES_WAIT = [
  split([1], [2, 3]),
  reach('apart', 1, 2, 3),
  call('jot', 3, 1, 2),
  heal(3_000),
  { ...reach('CLUSTER_PARTITION_WAITS', 1, 2, 3), ms: 20_000 },
];
/** In the second partition, the sides have marks of each other from the first. */
const SIDES_WAIT_AGAIN = [
  ...SIDES_WAIT,
  insist('merge', 1),
  reach('green', 1, 2, 3),
  work(1, 2, 3),
  ...SIDES_WAIT,
];
const CHOICES = writeMeshStory(
  { mesh: { strategy: 'file', size: 3, recovery: 'manual' } },
  ...SIDES_WAIT_AGAIN,
  insist('keep', 2),
);

const ALL = [1, 2, 3, 4, 5];
const DISKS = writeMeshStory(
  { backend: 'disks', size: 5, keepsNames: true, mesh: { strategy: 'file', size: 5, minority: 'read-only' } },
  work(...ALL),
  split([1, 2], [3, 4], [5]),
  reach('apart', ...ALL),
  reach('red', ...ALL),
  call('jot', 1, ...ALL),
  { ...split(...ALL.map((host) => [host, (host % ALL.length) + 1])), thenMs: 6_000 },
  heal(),
  reach('green', ...ALL),
  call('set', 3, ...ALL),
  { type: 'restartAll', how: 'kill', withEngine: false, ms: 0, thenMs: 0 },
  reach('green', ...ALL),
  vanish(5),
  work(1, 2, 3, 4),
  start(5),
);

it.concurrent(
  'L1, M1: one node leads through a cut, lost packets, a pause, a bridge, resets and a lost host',
  async () => {
    expectWorkDone(await playOnMesh('faults', FAULTS));
  },
);

it.concurrent(
  'S2, S6, P3: no write is lost with an isolated node, or while the others restart one by one',
  async () => {
    const journal = await playOnMesh('restarts', RESTARTS);
    expectWorkDone(journal);
    expect(journal.listRequests('jot').filter(({ doneAt }) => doneAt < Infinity)).toHaveLength(3);
  },
);

it.concurrent(
  'P1, P4: the sides wait for the operator, who first merges them, and then keeps one',
  async () => {
    const journal = await playOnMesh('choices', CHOICES);
    expectWorkDone(journal);
    expect(journal.listRequests('jot').filter(({ doneAt }) => doneAt < Infinity)).toHaveLength(12);
  },
);

it.concurrent(
  'P2, S2: five nodes with disks refuse writes in thirds, and survive a ring and a kill of all',
  async () => {
    const journal = await playOnMesh('disks', DISKS);
    expectWorkDone(journal);
    const outcomes = journal.listRequests('jot').map(({ id }) => journal.outcomes.get(id));
    expect(outcomes).toMatchObject(ALL.map(() => ({ code: 'CLUSTER_MINORITY' })));
    expect(listLosses(journal)).toEqual([]);
  },
);

it.concurrent.each([
  ['a majority of the visible voters of a list is a quorum', 'two have the feed', FAULTS, LEADER_IS_CUT_OFF],
  [
    'separated sides merge although their marks differ',
    'a write reaches another side before a choice',
    CHOICES,
    SIDES_WAIT_AGAIN,
  ],
  [
    'a write is acknowledged before another node has it',
    'a ready store lacks an entry',
    RESTARTS,
    WRITER_DIES_ALONE,
  ],
  [
    'some changes are reported twice',
    'a subscriber gets a write twice',
    RESTARTS,
    WRITER_DIES_ALONE.slice(0, 2),
  ],
])('finds a build in which %s', async (fault, finding, story, acts) => {
  expect(await judgeMutant(fault, story, acts)).toContain(finding);
});
