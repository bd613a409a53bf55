/** Draws the story of a seed, and shrinks one that fails. */
import * as fc from 'fast-check';
import {
  GUARDS,
  hasEngine,
  RECIPES,
  type Act,
  type Backend,
  type Change,
  type Deed,
  type JobOptions,
  type Setup,
  type Story,
  type Target,
} from './story.js';

const MINUTE = 60_000;
const STEPS = 1_000;
/** A day of a mesh costs several times as much, because of its heartbeats. */
const ROTATION: readonly Backend[] = [
  'mesh',
  'engine',
  'indexed',
  'engine',
  'disks',
  'indexed',
  'engine',
  'indexed',
];
const one = fc.constantFrom;

/** Even on a logarithmic scale, so that each timeout is narrowly missed about as often as any other. */
function drawDuration(least: number, most: number): fc.Arbitrary<number> {
  return fc.nat(STEPS).map((step) => Math.round(least * (most / least) ** (step / STEPS)));
}

function drawWeighted<Value>(
  ...choices: readonly (readonly [number, fc.Arbitrary<Value>])[]
): fc.Arbitrary<Value> {
  return fc.oneof(...choices.map(([weight, arbitrary]) => ({ weight, arbitrary })));
}

const usual = drawWeighted([1, drawDuration(50, 2 * MINUTE)], [1, drawDuration(500, 20_000)]);
/** Hours cost little only while no process runs. */
const upToHours = drawWeighted([7, usual], [1, drawDuration(2 * MINUTE, 180 * MINUTE)]);
const who = one<Target[]>('leader', 'leader', 'runner', 'runner', 0, 1, 'holder');
const oneOrAll = fc.oneof(who, one('all'));
const crash = fc.record({ type: one('crash'), who });
const trouble = fc.record({
  type: one('trouble'),
  how: one('throw', 'hang', 'linger', 'break'),
  who: oneOrAll,
});
const ending = one('stop', 'stop', 'kill', 'vanish');

function drawTimes(deed: fc.Arbitrary<Deed>, duration = usual): fc.Arbitrary<Act> {
  return fc
    .tuple(deed, duration, drawDuration(200, 20_000))
    .map(([fields, ms, thenMs]) => ({ ...fields, ms, thenMs }));
}

/** What may begin at any time. */
function drawFault(backend: Backend): fc.Arbitrary<Act> {
  const onEngine = hasEngine({ backend });
  // A mesh without disks promises nothing after a stop of most nodes.
  const durable = Number(backend !== 'mesh');
  const outage = onEngine ? one('restart', 'restart', 'stall', 'full') : one('stall', 'full');
  const byMs = fc.tuple(one(1, -1), drawDuration(100, 40_000)).map(([sign, ms]) => sign * ms);
  return drawWeighted(
    [6, drawTimes(fc.record({ type: one('cut'), who, isSilent: fc.boolean() }))],
    [4, drawTimes(fc.record({ type: one('link'), who }))],
    [4, drawTimes(fc.record({ type: one('flap'), who }), drawDuration(5_000, 40_000))],
    [4, drawTimes(fc.record({ type: one('block'), who }))],
    [3, drawTimes(fc.record({ type: one('slow'), latencyMs: drawDuration(20, 1_500) }))],
    [5 * durable, drawTimes(fc.record({ type: one('outage'), how: outage }))],
    [2 * durable, drawTimes(crash)],
    [2, drawTimes(fc.record({ type: one('clock'), who: oneOrAll, byMs }), drawDuration(2_000, 40_000))],
    [
      2 * Number(onEngine),
      drawTimes(
        fc.record({ type: one('failover'), lagMs: drawDuration(200, 8_000) }),
        drawDuration(50, 20_000),
      ),
    ],
    [
      6,
      drawTimes(
        trouble,
        drawWeighted([onEngine ? 40 : 200, drawDuration(3_000, MINUTE)], [1, one(8 * MINUTE)]),
      ),
    ],
  );
}

function addFaults(act: fc.Arbitrary<Act>, fault: fc.Arbitrary<Act>): fc.Arbitrary<Act> {
  return fc
    .tuple(act, fc.array(fault, { maxLength: 2 }))
    .map(([fields, meanwhile]) => ({ ...fields, meanwhile }));
}

function drawAct(backend: Backend, isBacklog: boolean): fc.Arbitrary<Act> {
  const durable = Number(backend !== 'mesh');
  const fault = drawFault(backend);
  const deploy = fc.record({
    type: one('deploy'),
    order: durable ? one('stopFirst', 'startFirst', 'recreate') : one('stopFirst', 'startFirst'),
    isApiFirst: fc.boolean(),
    change: one('nothing', 'nothing', 'name', 'method', 'expression', 'disabled', 'hold'),
  });
  const scale = fc.record({ type: one('scale'), by: one(1, 2), stopsOldest: fc.boolean() });
  const batch = fc.record({
    type: one('batch'),
    count: one(5, 20, 30),
    runMs: one(0, 500, 7_000, 20_000, 20_000),
  });
  const faultOfRuns = drawWeighted(
    [1, fault],
    [2, drawTimes(trouble, drawDuration(10_000, MINUTE))],
    [
      4 * durable,
      fc.tuple(crash, drawDuration(2_000, 15_000)).map(([deed, thenMs]) => ({ ...deed, ms: 0, thenMs })),
    ],
  );
  return drawWeighted(
    [30, fault],
    [4, drawTimes(fc.record({ type: one('restart'), who, how: ending }))],
    [2, addFaults(drawTimes(fc.record({ type: one('restart'), who, how: ending })), fault)],
    [
      3 * durable,
      drawTimes(fc.record({ type: one('restartAll'), how: ending, withEngine: fc.boolean() }), upToHours),
    ],
    [6, addFaults(drawTimes(deploy, drawDuration(200, 25_000)), fault)],
    [1, addFaults(drawTimes(scale, drawDuration(200, 25_000)), fault)],
    [isBacklog ? 60 : 1, addFaults(drawTimes(batch), faultOfRuns)],
    [5, drawTimes(fc.record({ type: one('stepDown', 'stepDown', 'quiet', 'pause') }))],
    [durable, drawTimes(fc.record({ type: one('poison') }))],
    [1, drawTimes(fc.record({ type: one('suspend') }), upToHours)],
  );
}

function drawSetup(seed: number, backend: Backend, isBacklog: boolean): fc.Arbitrary<Setup> {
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
      concurrency: isBacklog ? one(2, 10, 10, 50, 50, 50) : one(1, 2, 10, 10, 50, 50),
      guards: drawWeighted<Setup['guards']>([1, one([])], [2, fc.subarray([...GUARDS])]),
      hookMs: one(0, 0, 0, 2_000, 20_000),
      isUpdate: one(false),
    })
    .map((setup) => (setup.size === 1 ? { ...setup, api: 'none' } : setup));
}

/** Each option is often missing, and often at an edge. */
const options: fc.Arbitrary<JobOptions> = fc
  .tuple(
    one<JobOptions[]>({}, {}, {}, { missed: 'skip' }, { missed: 'each' }),
    one<JobOptions[]>(
      {},
      {},
      { guarantee: 'atMostOnce' },
      { attempts: 1 },
      { attempts: 2 },
      { attempts: 2, backoffMs: 5_000 },
      { attempts: 3 },
      { backoffMs: 100 },
    ),
    one<JobOptions[]>({}, {}, {}, {}, { timeoutMs: 8_000 }, { timeoutMs: 2_000 }),
    one<JobOptions[]>({}, {}, {}, {}, {}, { threshold: 20_000 }, { threshold: 2_000 }),
    one<JobOptions[]>({}, { runOn: 'any' }),
  )
  .map((chosen) => chosen.reduce((all, option) => ({ ...all, ...option })));

/** No limit on time excuses a loss with these. */
const retries: fc.Arbitrary<JobOptions> = one(
  {},
  { runOn: 'any' },
  { attempts: 2 },
  { attempts: 2, runOn: 'any' },
);

/** A day takes two such choices, because the nodes cost much more than a further recipe. */
const someRecipes = fc.subarray([...RECIPES]);

/** About each fifth day. */
function hasCatalog(seed: number): boolean {
  return seed % 71 >= 45 && seed % 71 < 58;
}

/** The listener of the catalog falls behind, and then its leaders change. */
function drawCatalogStories(seed: number, backend: Backend): fc.Arbitrary<Story> {
  const durable = Number(backend !== 'mesh');
  const late = drawTimes(fc.record({ type: one('late'), who }), drawDuration(500, 30_000));
  const fault = drawWeighted([1, drawFault(backend)], [2 * Number(hasEngine({ backend })), late]);
  const rush = drawTimes(fc.record({ type: one('rush'), count: one(20, 50, 150) }), one(0));
  const spoil = fc.record({
    type: one('spoil'),
    harm: durable ? one('crash', 'block') : one('block'),
    isRewritten: fc.boolean(),
  });
  const deploy = fc.record({
    type: one('deploy'),
    order: durable
      ? one('stopFirst', 'startFirst', 'startFirst', 'recreate')
      : one('stopFirst', 'startFirst'),
    isApiFirst: fc.boolean(),
    change: drawWeighted<Change>([9, one('nothing')], [1, one('hold')]),
  });
  const deployment = drawTimes(deploy, drawDuration(200, 12_000));
  const change = drawWeighted(
    [4, deployment],
    [3, addFaults(deployment, fault)],
    [2, drawTimes(fc.record({ type: one('restart'), who, how: ending }), drawDuration(200, 20_000))],
    [2, drawTimes(fc.record({ type: one('stepDown') }))],
    [3, drawTimes(spoil)],
    [2, fault],
  );
  const catalog = fc.record({ callMs: one(5, 500, 1_000, 3_000), busyMs: one(0, 0, 1_500) });
  return fc.record({
    acts: fc
      .array(fc.noShrink(fc.tuple(rush, change)), { minLength: 1, maxLength: 3 })
      .map((pairs) => pairs.flatMap(([first, then]) => [{ ...first, thenMs: first.thenMs / 10 }, then])),
    recipes: one([]),
    options: one({}),
    setup: fc.noShrink(
      fc
        .tuple(drawSetup(seed, backend, false), catalog)
        .map(([setup, drawn]) => ({ ...setup, catalog: drawn })),
    ),
  });
}

/** Each attempt to shrink costs a day, so acts, recipes and options are only left out, and never changed. */
function drawStories(
  seed: number,
  backend: Backend = ROTATION[seed % ROTATION.length] ?? 'mesh',
): fc.Arbitrary<Story> {
  if (hasCatalog(seed)) return drawCatalogStories(seed, backend);
  // In a day with many faults, each delay has an excuse. So some days have backlogs and little else.
  const isBacklog = seed % 5 === 0;
  return fc
    .record({
      acts: fc.array(fc.noShrink(drawAct(backend, isBacklog)), {
        minLength: 1,
        maxLength: isBacklog ? 2 : 7,
      }),
      recipes: fc
        .tuple(someRecipes, isBacklog ? one(['timer']) : someRecipes)
        .map((both) => RECIPES.filter((recipe) => both.flat().includes(recipe))),
      options: isBacklog ? fc.oneof(options, retries) : options,
      setup: fc.noShrink(drawSetup(seed, backend, isBacklog)),
    })
    .map(limitBacklog)
    .map(addTenants)
    .map((story) => (seed % 17 === 2 ? spreadRuns(story) : story))
    .map((story) => (seed % 19 === 4 ? misleadNode(story) : story))
    .map((story) => (seed % 37 === 5 && backend === 'indexed' ? crowdTenant(story) : story));
}

/** The seed chooses these, so that they meet each backend, and days with and without backlogs. */
function addTenants(story: Story): Story {
  const { seed, concurrency } = story.setup;
  const perKey = [1, 2, concurrency][seed % 9];
  const postpones = seed % 13 < 4 && story.options.guarantee !== 'atMostOnce';
  return { ...story, setup: { ...story.setup, perKey, postpones } };
}

/** Chance hardly ever gives a run to a node whose store lags, so some days begin like that. */
function spreadRuns({ acts, recipes, options, setup }: Story): Story {
  const needed = [...recipes, 'digest', 'timer', 'poll', 'entries'];
  return {
    acts: [{ type: 'link', who: 1, ms: 30_000 + (setup.seed % 1_000), thenMs: 20_000 }, ...acts],
    recipes: RECIPES.filter((recipe) => needed.includes(recipe)),
    options: { ...options, runOn: 'any' },
    setup: { ...setup, size: 3 },
  };
}

/** Chance hardly ever keeps one clock wrong for the whole life of a ticket, so some days begin like that. */
function misleadNode({ acts, recipes, options, setup }: Story): Story {
  const { seed } = setup;
  const byMs = (seed % 2 === 0 ? 1 : -1) * (8_000 + (seed % 11) * 1_000);
  return {
    acts: [{ type: 'clock', who: seed % 3 === 0 ? 'leader' : 1, byMs, ms: 40_000, thenMs: 50_000 }, ...acts],
    recipes: RECIPES.filter((recipe) => recipe === 'entries' || recipes.includes(recipe)),
    options,
    setup: { ...setup, size: 3 },
  };
}

/** Chance hardly ever gives one key a backlog that lasts while slots are free, so some days begin like that. */
function crowdTenant({ acts, recipes, options, setup }: Story): Story {
  return {
    acts: [{ type: 'batch', count: 30, runMs: 7_000, ms: 1_000, thenMs: 60_000 }, ...acts],
    recipes: RECIPES.filter((recipe) => recipe === 'timer' || recipes.includes(recipe)),
    options: { ...options, timeoutMs: undefined },
    setup: { ...setup, concurrency: 4, perKey: 1, guards: [] },
  };
}

/** An evening is too short to run each tick of several hours. */
function limitBacklog(story: Story): Story {
  if (story.options.missed !== 'each') return story;
  return {
    ...story,
    acts: story.acts.map((act) => ({ ...act, ms: Math.min(act.ms, 120 * story.setup.periodMs) })),
  };
}

export async function drawStory(seed: number, backend?: Backend): Promise<Story> {
  const [story] = await fc.sample<Story>(drawStories(seed, backend), {
    seed,
    numRuns: 1,
    plugins: [fc.unbiased()],
  });
  if (story === undefined) throw new Error(`the seed ${seed} has no story`);
  return story;
}

/** The shortest story of this seed that still fails. */
export async function shrinkStory(seed: number, fails: (story: Story) => Promise<boolean>): Promise<Story> {
  const property = fc.property(drawStories(seed), async (story) => !(await fails(story)));
  let shortest = await drawStory(seed);
  const keepShortest: fc.Plugin<[Story]> = () => ({
    onAllRunsComplete: ({ counterexample }) => {
      shortest = counterexample?.[0] ?? shortest;
    },
  });
  // One of the default plugins would throw the failure.
  const plugins = [fc.unbiased(), fc.ignoreEqualValues(), keepShortest];
  await fc.assert(property, { seed, numRuns: 1, noDefaultPlugins: true, plugins });
  return shortest;
}
