// A node restarts with an empty store while the other nodes are slow or become unreachable.
import { cluster, history } from './steps.js';

const KEYS = 2_000;

history('S7: a node whose clock is behind waits for the store of blocked nodes', (seed) => {
  const h = cluster({ nodes: 'abc', seed, clocks: { c: -120_000 } });
  h.begin();
  h.acknowledge('a', 'k', '1', 'all');
  h.pass(60_000);

  h.kill('c');
  h.start('c');
  h.block('a', 16_000);
  h.block('b', 16_000);
  h.until('c is ready', () => h.isReady('c'));
  expect(h.get('c', 'k')).toBe('1');
});

history('S7: a node with a correct clock waits for the store of blocked nodes', (seed) => {
  const h = cluster({ nodes: 'abc', seed });
  h.begin();
  h.acknowledge('a', 'k', '1', 'all');
  h.pass(60_000);

  h.kill('c');
  h.start('c');
  h.block('a', 16_000);
  h.block('b', 16_000);
  h.until('c is ready', () => h.isReady('c'));
  expect(h.get('c', 'k')).toBe('1');
});

// a, b and d restart together. c has the store, and is slow to answer. d has no vote.
history(
  'S7: a quorum of restarted voters finds the store of a slow voter before it starts a new one',
  (seed) => {
    const h = cluster({ nodes: 'abcd', voters: 'abc', seed });
    h.begin();
    h.acknowledge('a', 'k', '1', 'all');
    h.pass(5_000);

    for (const name of 'abd') h.kill(name);
    for (const name of 'abd') h.start(name);
    for (const name of 'abd') h.delay('c', name, 100);
    h.until('a and b are ready', () => h.isReady('a') && h.isReady('b'));
    expect(h.all('ab', 'k')).toEqual(['1', '1']);
  },
);

// c answers first, and has been cut off from the write. a and c would form a quorum without it.
history('S2, S7: a restarted node looks for the other holder of its writes before it is ready', (seed) => {
  const h = cluster({ nodes: 'abc', seed });
  h.begin();
  h.part('ab', 'c');
  h.acknowledge('a', 'k', '1', 'quorum');

  h.kill('a');
  h.cut('b', 'c');
  h.start('a');
  h.delay('a', 'b', 100);
  h.until('a is ready', () => h.isReady('a'));
  expect(h.get('a', 'k')).toBe('1');
});

history('S2, S7: a restarted node waits for the other holder of its writes while that is blocked', (seed) => {
  const h = cluster({ nodes: 'abc', seed });
  h.begin();
  h.part('ab', 'c');
  h.acknowledge('a', 'k', '1', 'quorum');

  h.block('b', 12_000);
  h.kill('a');
  h.heal();
  h.start('a');
  h.until('a is ready', () => h.isReady('a'));
  expect(h.get('a', 'k')).toBe('1');
});

history('S7: a node that is cut off during its first copy does not become ready', (seed) => {
  const h = cluster({ nodes: 'abc', seed, store: { batchBytesMax: 256, batchEntriesMax: 16 } });
  h.begin();
  h.fill('a', KEYS);

  h.kill('c');
  h.start('c');
  h.until('c has a part', () => h.size('c') > KEYS / 4);
  h.cut('ab', 'c');
  h.pass(30_000);
  expect(h.isReady('c')).toBe(false);

  h.heal();
  h.settle();
  expect(h.size('c')).toBe(KEYS);
});
