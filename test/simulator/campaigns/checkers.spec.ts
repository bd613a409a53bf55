// The checkers accept a correct machine and reject machines that break a promise.
import type { Implementation, StoreImplementation } from '../index.js';
import { PRODUCT, runSeed } from '../index.js';
import type { Defect } from './toy-machine.js';
import { ToyMachine } from './toy-machine.js';

const SEEDS = Array.from({ length: 12 }, (_, index) => index + 1);

function* broken(
  defect?: Defect,
  scenarios: readonly string[] = ['crashLeader'],
): Generator<string | undefined> {
  const implementation: Implementation = {
    ...PRODUCT,
    createMachine: (config, now) => new ToyMachine(config, now, defect),
  };
  const options = { minutes: 2, nodes: 5, size: 5, scenarios };
  for (const seed of SEEDS) yield runSeed(seed, implementation, options).violation?.rule;
}

/** Runs no further seed once `wanted` is broken. */
function upTo(wanted: string, rules: Iterable<string | undefined>): (string | undefined)[] {
  const seen: (string | undefined)[] = [];
  for (const rule of rules) {
    seen.push(rule);
    if (rule === wanted) break;
  }
  return seen;
}

describe('the checkers', () => {
  it('accept a correct machine while main threads are blocked', () => {
    expect([...new Set(broken(undefined, ['blockedThreads']))]).toEqual([undefined]);
  });

  it.each<[string, string, Defect]>([
    ['L1', 'two leaders', 'everybodyLeads'],
    ['L3', 'a token that is given out again', 'oneToken'],
    ['M1', 'a node that comes up twice', 'tellsTwice'],
    ['M2', 'a crash that is not noticed', 'ignoresClosedLinks'],
    ['M4', 'a false alarm', 'forgetsOnTick'],
    ['L6', 'no new leader', 'neverLeadsAgain'],
    ['T3', 'a deadline that stays in the past', 'ticksForNothing'],
    ['convergence', 'a leader that it does not announce', 'keepsLeaderSecret'],
    ['throws', 'a broken invariant', 'throws'],
  ])('%s: see %s', (rule, _what, defect) => {
    expect(upTo(rule, broken(defect))).toContain(rule);
  });

  it('M3: report silent nodes that are not detected', () => {
    expect(upTo('M3', broken(undefined, ['lostHost']))).toContain('M3');
  });

  it('report a store that violates its own invariants', () => {
    const store: StoreImplementation = {
      ...PRODUCT.store,
      createReplica: (config) => {
        const machine = PRODUCT.store.createReplica(config);
        machine.check = () => {
          if (machine.size > 2) throw new Error('three keys are too many');
        };
        return machine;
      },
    };
    const { violation } = runSeed(1, PRODUCT, { minutes: 2, scenarios: ['concurrentWrites'], store });
    expect(violation).toMatchObject({ rule: 'invariant', what: expect.stringContaining('three keys') });
  });
});
