// The leader of five nodes is cut off. The other four restart with new names within its lease. One of them is lost with its host
// and replaced by another new name. By then, five names have reported a recent start.
import { cluster, history } from './steps.js';

history('L1: a lost process and its replacement with a new name do not count as two voters', (seed) => {
  const h = cluster({ nodes: 'abcde', seed, leaseMs: 30_000 });
  h.begin();
  h.until('somebody leads', () => h.leaders().length === 1);
  h.pass(2_000);
  const leader = h.leaders().join('');
  const others = h.names().replace(leader, '').split('');

  h.cut(leader, others.join(''));
  for (const name of others) h.kill(name);
  for (const [index, name] of ['p', 'q', 'r', 's'].entries()) h.start(name, others[index]);
  h.pass(800);
  h.lose('s');
  h.start('t');
  h.cut(leader, 'pqrt');
  // Two leaders at the same time fail the test.
  h.pass(20_000);
  expect(h.leaders()).toEqual([leader]);
});
