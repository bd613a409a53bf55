/** Draws the story of a seed, and shrinks one that fails. */
import fc, { type Arbitrary } from 'fast-check';
import {
  BACKENDS,
  hasEngine,
  RECIPES,
  type Act,
  type Backend,
  type Deed,
  type JobOptions,
  type Setup,
  type Story,
  type Target,
} from './story.js';

const MINUTE = 60_000;
const STEPS = 1_000;
const one = fc.constantFrom;

/** Even on a logarithmic scale, so that each timeout is narrowly missed about as often as any other. */
function drawDuration(least: number, most: number): Arbitrary<number> {
  return fc.nat(STEPS).map((step) => Math.round(least * (most / least) ** (step / STEPS)));
}

function drawWeighted<Value>(...choices: readonly (readonly [number, Arbitrary<Value>])[]): Arbitrary<Value> {
  return fc.oneof(...choices.map(([weight, arbitrary]) => ({ weight, arbitrary })));
}

const usual = drawWeighted([1, drawDuration(50, 2 * MINUTE)], [1, drawDuration(500, 20_000)]);
/** Hours cost little only while no process runs. */
const upToHours = drawWeighted([7, usual], [1, drawDuration(2 * MINUTE, 180 * MINUTE)]);
const who = one<Target[]>('leader', 'leader', 'runner', 'runner', 0, 1, 2);
const ending = one('stop', 'stop', 'kill', 'vanish');

function drawTimes(deed: Arbitrary<Deed>, duration = usual): Arbitrary<Act> {
  return fc
    .tuple(deed, duration, drawDuration(200, 20_000))
    .map(([fields, ms, thenMs]) => ({ ...fields, ms, thenMs }));
}

function drawAct(backend: Backend): Arbitrary<Act> {
  // A mesh without disks promises nothing after a stop of most nodes.
  const durable = Number(backend !== 'mesh');
  const deploy = fc.record({
    type: one('deploy'),
    order: durable ? one('stopFirst', 'startFirst', 'recreate') : one('stopFirst', 'startFirst'),
    isApiFirst: fc.boolean(),
    change: one('nothing', 'nothing', 'name', 'method', 'expression', 'disabled', 'hold'),
  });
  const outage = hasEngine({ backend }) ? one('restart', 'restart', 'stall', 'full') : one('stall', 'full');
  const trouble = fc.record({ type: one('trouble'), how: one('throw', 'hang', 'linger') });
  return drawWeighted(
    [6, drawTimes(fc.record({ type: one('cut'), who, isSilent: fc.boolean() }))],
    [3, drawTimes(fc.record({ type: one('flap'), who }), drawDuration(5_000, 40_000))],
    [4, drawTimes(fc.record({ type: one('block'), who }))],
    [3, drawTimes(fc.record({ type: one('slow'), latencyMs: drawDuration(20, 1_500) }))],
    [5 * durable, drawTimes(fc.record({ type: one('outage'), how: outage }))],
    [
      5,
      drawTimes(
        trouble,
        drawWeighted([hasEngine({ backend }) ? 20 : 60, drawDuration(3_000, MINUTE)], [1, one(8 * MINUTE)]),
      ),
    ],
    [6, drawTimes(fc.record({ type: one('restart'), who, how: ending }))],
    [
      3 * durable,
      drawTimes(fc.record({ type: one('restartAll'), how: ending, withEngine: fc.boolean() }), upToHours),
    ],
    [5, drawTimes(deploy, drawDuration(200, 25_000))],
    [4, drawTimes(fc.record({ type: one('stepDown', 'quiet', 'pause') }))],
    [durable, drawTimes(fc.record({ type: one('poison') }))],
    [1, drawTimes(fc.record({ type: one('suspend') }), upToHours)],
  );
}

function drawSetup(seed: number, backend: Backend): Arbitrary<Setup> {
  return fc
    .record({
      seed: one(seed),
      backend: one(backend),
      api: one('none', 'none', 'lacksJobs', 'disablesJobs'),
      size: hasEngine({ backend }) ? one(1, 2, 2, 3, 3) : one(3),
      keepsNames: fc.boolean(),
      latencyMs: one(0, 2, 20, 80),
      periodMs: one(5_000, 5_000, 10_000, 15_000),
      runMs: one(0, 200, 3_000),
      concurrency: one(2, 10),
    })
    .map((setup) => (setup.size === 1 ? { ...setup, api: 'none' } : setup));
}

const options: Arbitrary<JobOptions> = fc
  .subarray<JobOptions>(
    [
      { missed: 'skip' },
      { missed: 'each' },
      { guarantee: 'atMostOnce' },
      { attempts: 3 },
      { timeoutMs: 8_000 },
      { threshold: 20_000 },
      { runOn: 'any' },
    ],
    { maxLength: 4 },
  )
  .map((chosen) => chosen.reduce((all, option) => ({ ...all, ...option }), {}))
  .filter(({ guarantee, attempts }) => guarantee === undefined || attempts === undefined);

/** A day takes two such choices, because the nodes cost much more than a further recipe. */
const someRecipes = fc.subarray([...RECIPES]);

/** Each attempt to shrink costs a day, so acts, recipes and options are only left out, and never changed. */
function drawStories(
  seed: number,
  backend: Backend = BACKENDS[seed % BACKENDS.length] ?? 'mesh',
): Arbitrary<Story> {
  return fc.record({
    acts: fc.array(fc.noShrink(drawAct(backend)), { minLength: 1, maxLength: 9 }),
    recipes: fc
      .tuple(someRecipes, someRecipes)
      .map((both) => RECIPES.filter((recipe) => both.flat().includes(recipe))),
    options,
    setup: fc.noShrink(drawSetup(seed, backend)),
  });
}

export function drawStory(seed: number, backend?: Backend): Story {
  const [story] = fc.sample(drawStories(seed, backend), { seed, numRuns: 1, unbiased: true });
  if (story === undefined) throw new Error(`the seed ${seed} has no story`);
  return story;
}

/** The shortest story of this seed that still fails. */
export async function shrinkStory(seed: number, fails: (story: Story) => Promise<boolean>): Promise<Story> {
  const property = fc.asyncProperty(drawStories(seed), async (story) => !(await fails(story)));
  const { counterexample } = await fc.check(property, {
    seed,
    numRuns: 1,
    unbiased: true,
    ignoreEqualValues: true,
  });
  return counterexample?.[0] ?? drawStory(seed);
}
