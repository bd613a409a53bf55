// One side crashes while a `keep` is accepted, but not decided. The other side splits later. Found by seed 9104812.
import type { History } from '../index.js';
import { expectOver, history, meet, parted } from './steps.js';

/** d and e accept a `keep`. a, b and c crash before it is decided. */
function crashedBeforeDecision(seed: number, kept: string): History {
  const h = parted({ nodes: 'abcde', seed }, 10, 'abc', 'de');
  meet(h);
  const [leader = ''] = h.leaders();
  for (const name of 'abcde') if (name !== leader) h.delay(leader, name, 100);
  // The proposal takes 100 ms, and the answers another 100 ms.
  h.choose(leader, kept);
  h.pass(150);
  for (const name of 'abc') h.kill(name);
  return h;
}

/** Splits the nodes between d and e. Both sides write, meet, and wait for a choice. */
function splitAgain(h: History, one: string, other: string): void {
  h.part(one, other);
  h.write('d', 'dropped', '1');
  h.write('e', 'kept', '1');
  h.pass(3_000);
  h.heal();
  h.pass(5_000);
}

const keepSideOfE = (h: History) => h.choose('e', 'e', h.waiting('e').at(-1)?.id);

function expectSideOfE(h: History, names: string): void {
  h.pass(5_000);
  expect(h.all(names, 'dropped')).toEqual(Array(5).fill(undefined));
  expect(h.all(names, 'kept')).toEqual(Array(5).fill('1'));
}

for (const kept of 'ad') {
  history(`P4: an undecided \`keep\` of ${kept} is dropped when a side restarts`, (seed) => {
    const h = crashedBeforeDecision(seed, kept);
    for (const name of 'abc') h.start(name);
    h.settle();
    splitAgain(h, 'ad', 'bce');
    h.acknowledged(keepSideOfE(h), 'the later choice');
    expectSideOfE(h, 'abcde');
    expectOver(h);
  });

  history(`P4: an undecided \`keep\` of ${kept} does not merge a later partition`, (seed) => {
    const h = crashedBeforeDecision(seed, kept);
    // With new names, d and e cannot know that the old processes have ended.
    for (const name of 'fgh') h.start(name);
    h.pass(40_000);
    splitAgain(h, 'fd', 'ghe');
    h.acknowledged(keepSideOfE(h), 'the later choice');
    expectSideOfE(h, 'fdghe');
  });
}
