// Only the size is known, and more nodes than that run. New nodes do not know the others yet.
import { cluster, history } from './steps.js';

history('S7: the new node of a rolling update is ready only once it has the store of the old one', (seed) => {
  const h = cluster({ nodes: 'ab', size: 1, seed });
  h.begin('a');
  h.acknowledge('a', 'key', '1', 'quorum');
  h.start('b');
  h.until('b is ready', () => h.isReady('b'));
  expect(h.get('b', 'key')).toBe('1');
});

history('S7: three of four restarted nodes are ready only once they have the store of the fourth', (seed) => {
  const h = cluster({ nodes: 'abcd', size: 3, seed });
  h.begin();
  h.acknowledge('a', 'key', '1', 'all');
  for (const name of 'bcd') h.delay('a', name, 30);
  for (const name of 'bcd') h.kill(name);
  for (const name of 'bcd') h.start(name);
  h.until('all are ready', () => h.isReady('b') && h.isReady('c') && h.isReady('d'));
  expect(h.all('bcd', 'key')).toEqual(['1', '1', '1']);
});

// This once failed with seed 31: two nodes without a store met a moment before they heard the third one.
history(
  'S7: nodes that restarted behind partitions find the store of the third',
  (seed) => {
    const h = cluster({ nodes: 'abc', voters: 'abc', seed });
    h.begin();
    h.acknowledge('a', 'key', '1', 'all');
    h.part('a', 'b', 'c');
    for (const name of 'bc') h.kill(name);
    for (const name of 'bc') h.start(name);
    h.pass(20_000);
    h.heal();
    h.until('b and c are ready', () => h.isReady('b') && h.isReady('c'));
    expect(h.all('bc', 'key')).toEqual(['1', '1']);
  },
  [1, 2, 31],
);
