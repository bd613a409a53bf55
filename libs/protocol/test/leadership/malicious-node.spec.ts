/**
 * W7: after a malicious node with the secret has gone, the others have a leader within 20 s. After the crash of a majority of `size`,
 * they need a recovery, because they cannot know that no leader runs behind a partition (L1). `LIAR_SEEDS=500 LIAR_FIRST=1000`
 * runs other seeds.
 */
import { isLeadershipMessage } from '../../src/message.js';
import type { Incarnation } from '../../src/node.js';
import { seededRandom } from '../../src/random.js';
import { LeadershipCluster } from '../../src/leadership/leadership-cluster.fixture.js';
import { MaliciousNode } from '../../src/leadership/malicious-node.fixture.js';

const FIRST = Number(process.env['LIAR_FIRST'] ?? 1);
const SEEDS = Number(process.env['LIAR_SEEDS'] ?? 20);
const MALICIOUS_NODES = 3;
const LIES = 100;
const RECOVERY_MS = 20_000;

const HONEST = ['a', 'b', 'c'];

/** `dead`: earlier malicious nodes. Claims that they are up again are false, too. */
function lie(
  cluster: LeadershipCluster,
  id: string,
  dead: readonly string[],
  end: 'left' | 'down',
  seed: number,
  forgesLists = false,
): void {
  const random = seededRandom(seed);
  const malicious = new MaliciousNode(id as Incarnation, [...HONEST, ...dead] as Incarnation[], random);
  cluster.join(id, forgesLists ? id : 'malicious');
  cluster.loses = ({ to, message }) => {
    if (to === id && isLeadershipMessage(message)) malicious.learn(message);
    return false;
  };
  for (let lies = 0; lies < LIES; lies++) {
    const to = HONEST[Math.floor(random() * HONEST.length)] ?? 'a';
    cluster.input(to, { type: 'message', from: id as Incarnation, message: malicious.say(cluster.wall) });
    if (forgesLists && random() < 0.1) {
      const record = malicious.forgeRecord(cluster.wall);
      cluster.input(to, { type: 'message', from: id as Incarnation, message: { type: 'voters', record } });
    }
    for (const other of dead) if (random() < 0.1) cluster.rumour(other, to, random() < 0.5);
    cluster.pass(random() * 100);
  }
  for (const other of dead) for (const at of HONEST) cluster.rumour(other, at, false);
  cluster.crash(id, end);
}

/** Remaining differences to the state before the attack. */
function troubles(cluster: LeadershipCluster, size: number): string[] {
  const leaders = cluster.leaders();
  const expected = HONEST.map((id) => cluster.node(id).machine.expected);
  return [
    ...(leaders.length === 1 ? [] : [`leaders: ${leaders.join()}`]),
    ...(expected.every((count) => count === size) ? [] : [`expected: ${expected.join()}`]),
  ];
}

it.each([3, 4])(
  'W7: a cluster of size %i has a leader, and its quorum, soon after a malicious node has gone',
  (size) => {
    for (let seed = FIRST; seed < FIRST + SEEDS; seed++) {
      const cluster = new LeadershipCluster({ size });
      for (const id of HONEST) cluster.join(id);
      cluster.pass(5_000);
      const dead: string[] = [];
      for (let round = 1; round <= MALICIOUS_NODES; round++) {
        const id = `malicious-${round}`;
        lie(cluster, id, dead, round < MALICIOUS_NODES ? 'left' : 'down', seed * MALICIOUS_NODES + round);
        dead.push(id);
        cluster.pass(RECOVERY_MS);
        expect({ seed, round, troubles: troubles(cluster, size) }).toEqual({ seed, round, troubles: [] });
      }
    }
  },
  600_000,
);

it('W7: after forged lists and the crash of several malicious nodes, the others elect a leader, or ask for a recovery that gives them one', () => {
  const stuck = [];
  for (let seed = FIRST; seed < FIRST + 4 * SEEDS; seed++) {
    const cluster = new LeadershipCluster({ size: 3, hasList: true });
    for (const id of HONEST) cluster.join(id);
    cluster.pass(5_000);
    const dead: string[] = [];
    for (let round = 1; round <= 2 * MALICIOUS_NODES; round++) {
      lie(
        cluster,
        `malicious-${round}`,
        dead,
        seed % 2 ? 'down' : 'left',
        seed * 2 * MALICIOUS_NODES + round,
        true,
      );
      dead.push(`malicious-${round}`);
    }
    cluster.pass(RECOVERY_MS);
    const missingAt = (id: string) => cluster.node(id).machine.voting.missing;
    for (const asking of HONEST) {
      if (missingAt(asking).length === 0) continue;
      cluster.input(asking, { type: 'recover', ended: missingAt(asking) });
      cluster.pass(RECOVERY_MS);
    }
    if (cluster.leaders().length !== 1) stuck.push(seed);
  }
  expect(stuck).toEqual([]);
}, 600_000);
