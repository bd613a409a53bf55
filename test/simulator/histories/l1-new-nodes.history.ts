// Only the size is known, and more nodes than that run. New nodes do not know the others yet.
import { cluster, history } from './steps.js';

const LEASE_MS = 2_000;

history('L1: the new node of a rolling update does not lead next to the old one', (seed) => {
  const h = cluster({ nodes: 'ab', size: 1, seed });
  h.begin('a');
  h.until('a leads', () => h.leaders().join('') === 'a');
  h.start('b');
  h.pass(3 * LEASE_MS);
});

history('L1: restarted nodes that find each other before the leader wait for its lease', (seed) => {
  const h = cluster({ nodes: 'abc', size: 2, seed });
  h.begin();
  h.until('somebody leads', () => h.leaders().length === 1);
  const [leader = ''] = h.leaders();
  const others = 'abc'.replace(leader, '').split('');
  for (const name of others) h.delay(leader, name, 50);
  for (const name of others) h.kill(name);
  for (const name of others) h.start(name);
  h.pass(3 * LEASE_MS);
});

history('L5: a cluster with additional nodes has a leader again after many restarts without one', (seed) => {
  const h = cluster({ nodes: 'abcd', size: 3, seed });
  h.begin();
  for (let round = 0; round < 5; round++) {
    for (const name of ['b', 'c']) {
      h.kill(name);
      h.pass(100);
      h.start(name);
      h.pass(400);
    }
  }
  h.until('somebody leads', () => h.leaders().length === 1);
});
