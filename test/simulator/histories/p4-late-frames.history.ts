// {a} | {b,c} with manual recovery. c is paused across the cut, so its end of the link with a stays open.
import { cluster, expectOver, history } from './steps.js';

history('P4: a write for a node that was declared down does not reach it after the cut', (seed) => {
  const h = cluster({ nodes: 'abc', seed });
  h.begin();
  h.recovery('a', 'manual');
  h.cut('a', 'bc');
  h.acknowledge('b', 'key', 'kept', 'quorum');
  h.write('a', 'key', 'dropped');
  h.pause('c', 20_000);
  h.until('a and b see no other side', () => !h.sees('a', 'b') && !h.sees('a', 'c') && !h.sees('b', 'a'));
  h.pass(7_000);
  h.heal();
  h.until('b waits for a choice', () => h.waiting('b').length > 0);
  h.pass(20_000);
  expect([h.get('b', 'key'), h.get('c', 'key')]).toEqual(['kept', 'kept']);
  h.choose('b', 'merge');
  expectOver(h);
});
