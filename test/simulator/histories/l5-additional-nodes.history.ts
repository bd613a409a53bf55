// Three nodes are expected. A fourth one joins, which raises the quorum to three, and is killed.
import { cluster, history } from './steps.js';

const REMOVED_MS = 30_000;

history('L5: the quorum falls again after the crash of an additional node', (seed) => {
  const h = cluster({ nodes: 'abcd', size: 3, seed });
  h.begin();
  h.until('somebody leads', () => h.leaders().length === 1);
  h.pass(5_000);

  h.kill('d');
  h.pass(REMOVED_MS);
  expect(h.view('a')).toMatchObject({ expected: 3, quorum: 2, state: 'green' });

  h.kill(h.leaders().join(''));
  h.until('one of the two that are left leads', () => h.leaders().length === 1);
});

history('L5: the quorum stays raised while the additional node may be on another side', (seed) => {
  const h = cluster({ nodes: 'abcd', size: 3, seed });
  h.begin();
  h.until('somebody leads', () => h.leaders().length === 1);
  h.pass(5_000);

  h.part('ab', 'cd');
  h.pass(60_000);
  expect(h.leaders()).toEqual([]);
});
