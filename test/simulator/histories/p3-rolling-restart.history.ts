// {a,b} | {c}: c writes five keys alone. a and b restart one by one. Then the partition heals.
import { cluster, history } from './steps.js';

const KEYS = ['k0', 'k1', 'k2', 'k3', 'k4'];

history('P3: the writes of an isolated node are merged after a rolling restart of the other two', (seed) => {
  const h = cluster({ nodes: 'abc', seed });
  h.begin();
  for (const name of 'abc') h.acknowledge(name, `job-${name}`, '0', 'all');

  h.part('ab', 'c');
  h.write('a', 'job-a', '1');
  h.write('b', 'job-b', '1');
  for (const key of KEYS) h.write('c', key, '1');
  h.restart('ab');
  h.write('a', 'x', '1');
  h.pass(8_000);

  h.heal();
  h.settle();
  h.pass(5_000);
  for (const key of [...KEYS, 'x', 'job-a', 'job-b']) expect(h.all('abc', key)).toEqual(['1', '1', '1']);
});

history('P3: the writes of an isolated node are merged without restarts', (seed) => {
  const h = cluster({ nodes: 'abc', seed });
  h.begin();
  h.part('ab', 'c');
  for (const key of KEYS) h.write('c', key, '1');
  h.pass(8_000);
  h.heal();
  h.settle();
  h.pass(5_000);
  for (const key of KEYS) expect(h.all('abc', key)).toEqual(['1', '1', '1']);
});
