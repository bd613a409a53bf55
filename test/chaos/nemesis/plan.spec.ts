import { FAULT_NAMES } from './faults.js';
import { draw, type PlanSettings } from './plan.js';

const ANY: PlanSettings = { hosts: undefined, phases: undefined, faults: [], profile: {} };
const SEEDS = Array.from({ length: 200 }, (_, index) => index + 1);

describe('a plan', () => {
  it('depends only on its seed', () => {
    expect(draw(7, ANY)).toEqual(draw(7, ANY));
    expect(draw(7, ANY)).not.toEqual(draw(8, ANY));
  });

  it('eventually uses every fault, every recovery mode and every kind of voters', () => {
    const plans = SEEDS.map((seed) => draw(seed, ANY));
    const withDisks = SEEDS.map((seed) => draw(seed, { ...ANY, profile: { disk: 'on' } }));
    const faults = new Set(withDisks.flatMap(({ phases }) => phases.flat().map(({ fault }) => fault)));
    expect([...faults].sort()).toEqual([...FAULT_NAMES].sort());
    const drawn = (name: 'hosts' | 'recovery' | 'minority' | 'voters') =>
      new Set(plans.map(({ profile }) => profile[name])).size;
    expect([drawn('hosts'), drawn('recovery'), drawn('minority'), drawn('voters')]).toEqual([2, 2, 2, 3]);
  });

  it('respects the given options', () => {
    const plan = draw(7, { hosts: 4, phases: 1, faults: ['ring'], profile: { recovery: 'manual' } });
    expect(plan.profile).toMatchObject({ hosts: 4, recovery: 'manual' });
    expect(new Set(plan.phases.flat().map(({ fault }) => fault))).toEqual(new Set(['ring']));
  });
});
