/** Each rule of the ledger notices its fault in a few notes. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Chore, Fact, Tally, Verb } from '../story/notes.js';
import type { Recipe, Setup } from '../story/story.js';
import { EXCUSES } from './finding.js';
import { Journal } from './journal.js';
import { judgeDay } from './ledger.js';

type Line = readonly [second: number, fact: Fact, pid?: number];

const setup: Setup = {
  seed: 1,
  backend: 'engine',
  api: 'none',
  size: 1,
  keepsNames: true,
  latencyMs: 0,
  periodMs: 10_000,
  runMs: 0,
  concurrency: 1,
  guards: [],
  hookMs: 0,
  isUpdate: false,
};
const code = {
  renames: 0,
  methodRenames: 0,
  isHalved: false,
  isDisabled: false,
  isHeld: false,
  isFormer: false,
};
const green = { type: 'status', state: 'green', isLeader: true, warnings: [] } as const;
const tick = { job: 'report', key: '', dueAt: 10_000 } as const;
const began = {
  type: 'began',
  ...tick,
  run: 'a',
  attempt: 1,
  token: 1,
  data: 1,
  isManual: false,
  isAborted: false,
} as const;
const ended = { type: 'ended', ...tick, run: 'a', isDone: true } as const;
const took = { type: 'took', right: 'wallet', token: 1 } as const;
const saw = { type: 'saw', when: 'ready', since: 5_000, count: 0, keys: [] } as const;
const failed = { type: 'failed', ...tick, isRepeated: true, attempt: 1, code: 'Error' } as const;
const interrupted = { type: 'interrupted', ...tick, isRepeated: true, node: 'a' } as const;
const missed = { type: 'missed', ...tick, count: 1, isReplaced: true } as const;
const cut: Line = [1, { type: 'disturbed', how: 'link', until: 30_000 }];
const ran: Line[] = [
  [10, began],
  [11, ended],
];

const call = (id: number, verb: Verb): Line => [id, { type: 'called', id, verb, key: 'k', dueAt: 10_000 }];
const answer = (id: number, verb: Verb, result?: unknown): Line[] => [
  call(id, verb),
  [id, { type: 'answered', id, result }],
];
const refuse = (id: number): Line[] => [
  call(id, 'login'),
  [id, { type: 'refused', id, code: 'CLUSTER_BUSY' }],
];

function judge(
  lines: readonly Line[],
  recipes: readonly Recipe[] = [],
  changes: Partial<Setup> = {},
): string[] {
  const journal = new Journal({ setup: { ...setup, ...changes }, recipes, options: {}, acts: [] });
  const frame: Fact[] = [
    { type: 'launched', name: 'a', isApi: false, ...code },
    { type: 'opened' },
    green,
    { type: 'morning' },
    { type: 'evening' },
  ];
  for (const fact of frame) journal.add({ ...fact, at: 1, pid: 1 });
  for (const [second, fact, pid = 1] of lines) journal.add({ ...fact, at: second * 1_000, pid });
  return judgeDay(journal).map(({ fault, excuse }) => excuse ?? fault);
}

it.each<[string, Recipe]>([
  ['a tick of report vanishes', 'report'],
  ['0 nodes work on the feed', 'feed'],
  ['the poll has ended', 'poll'],
])('finds in a day without work that %s', (fault, recipe) => {
  expect(judge([], [recipe])).toEqual([fault]);
});

it.each<[string, Line[]]>([
  ['a tick of report runs twice', [...ran, [12, began]]],
  ['a tick of report runs early', [[9, began]]],
  ['a run has the token of an earlier term', [[0, { ...took, right: 'feed', token: 2 }, 2], ...ran]],
  ['a paused job runs', [...answer(1, 'pause'), ...ran]],
  ['report waits without a warning', [cut, ...ran, [200, { ...began, dueAt: 20_000 }]]],
  ['a timer is lost', answer(1, 'schedule')],
  [
    'a timer runs after it was cancelled or changed',
    [
      ...answer(1, 'schedule'),
      ...answer(2, 'cancel', 'cancelled'),
      [10, { ...began, job: 'timer', key: 'k' }],
    ],
  ],
  [
    'two have the wallet',
    [
      [1, took],
      [2, { ...took, token: 2 }, 2],
    ],
  ],
  [
    'the token of the wallet does not grow',
    [
      [1, took],
      [2, { ...took, type: 'gave' }],
      [3, took],
    ],
  ],
  ['a ready store lacks an update', [...answer(1, 'count', 1), [5, saw]]],
  ['the holder of a lock lacks an entry', [...answer(1, 'deposit'), [5, { ...saw, when: 'locked' }]]],
  ['an update is lost', [...answer(1, 'count', 1), ...answer(2, 'count', 1)]],
  ['a method begins after its run has ended', [[10, { ...began, isAborted: true }]]],
  ['an attempt fails although its method was not called', [[11, failed]]],
  ['a healthy run counts as failed', [...ran, [11, failed]]],
  ['a run is interrupted in a calm', [[11, interrupted]]],
  ['a tick is given up with attempts left', [cut, [11, { ...interrupted, isRepeated: false }]]],
  ['a tick is dropped against its options', [cut, [22, { ...missed, isReplaced: false }]]],
  ['a tick is dropped against its options', [cut, [200_000, { ...missed, isReplaced: false }]]],
  ['a tick is missed in a calm', [[22, missed]]],
  ['a tick begins late in a calm', [[18, began]]],
  ['a message is lost in a calm', [...answer(8, 'publish'), ...ran]],
  ['login fails in a calm', refuse(10)],
  ['a rate limit is exceeded', [1, 2, 3, 4].flatMap((id) => answer(id, 'quote', true))],
  ['a start fails without a cause', [[1, { type: 'exited', how: 'failedStart' }]]],
  ['a session is lost', [...answer(1, 'login'), ...answer(2, 'visit', false)]],
  ['events do not alternate', [[1, { type: 'turned', subject: 'feed', isOn: false }]]],
  ['a request runs nowhere', answer(1, 'forward')],
  ['login is refused without a warning', [cut, ...[1, 10, 20, 30].flatMap(refuse)]],
  ['CLUSTER_JOB_BLOCKED outlasts its cause', [[1, { ...green, warnings: ['CLUSTER_JOB_BLOCKED'] }]]],
  ['set never ends', [call(1, 'set')]],
  ['a shutdown outlasts its timeout', [[1, { type: 'stopping' }]]],
])('finds that %s', (fault, lines) => {
  expect(judge(lines)).toEqual([fault]);
});

it.each([
  [21, 'runs of report overlap'],
  [19, 'ignoredSignal'],
])('lets a run overlap only one that was aborted before: at %d s, %s', (second, verdict) => {
  const abort: Line = [second, { type: 'aborted', run: 'a', code: 'CLUSTER_NOT_LEADER' }];
  expect(judge([[10, began], abort, [20, { ...began, run: 'b', dueAt: 20_000 }], [22, ended]])).toEqual([
    verdict,
  ]);
});

it.each([
  [1, ['a tick of timer runs twice']],
  [2, []],
])('owes a timer one run for each call, if the second run is that of call %i', (data, faults) => {
  const timer = { job: 'timer', key: 'k' } as const;
  const lines: Line[] = [
    ...answer(1, 'schedule'),
    call(2, 'schedule'),
    [10, { ...began, ...timer }],
    [11, { ...ended, ...timer }],
    [11, { type: 'answered', id: 2, result: undefined }],
    [12, { ...began, ...timer, run: 'b', data }],
  ];
  expect(judge(lines)).toEqual(faults);
});

it.each([
  [0, 2, true],
  [1, 2, false],
  [1, 3, true],
])(
  'judges a poll with %d requests for its own time and %d runs as repeated: %s',
  (requests, runs, isTwice) => {
    const faults = judge([
      ...Array.from({ length: requests }, (): Line => [0, { type: 'askedAgain', dueAt: tick.dueAt }]),
      ...Array.from({ length: runs }, (_, run): Line => [0, { ...began, job: 'poll', run: `${run}` }]),
    ]);
    expect(faults.includes('a tick of poll runs twice')).toBe(isTwice);
  },
);

it.each([
  [false, false, 11],
  [true, true, 11],
  [true, false, 13],
])(
  'judges a repetition without an event as wrong: %s, if the first run has succeeded: %s, and its node is killed at %d s',
  (isWrong, isDone, second) => {
    const faults = judge([
      [10, began],
      [11, { ...ended, isDone }],
      [second, { type: 'exited', how: 'kill' }],
      [20, { ...began, run: 'b', attempt: 2 }, 2],
    ]);
    expect(faults.includes('a tick of report runs twice')).toBe(isWrong);
  },
);

it.each([
  [false, false, [cut]],
  [true, true, [cut]],
  [true, false, []],
])(
  'judges a failure that another node reports as wrong: %s, if it is repeated: %s',
  (isWrong, isRepeated, faults) => {
    const lines: Line[] = [
      [10, began],
      [11, { ...ended, isDone: false }],
      [17, { ...failed, isRepeated }, 2],
    ];
    const found = judge([...faults, ...lines]);
    expect(found.includes('an attempt fails although its method was not called')).toBe(isWrong);
  },
);

it.each([
  ['lostWrites', 'CLUSTER_LOCK_LOST', 10_500],
  ['a healthy run counts as failed', 'CLUSTER_LOCK_LOST', 12_000],
  ['a healthy run counts as failed', 'Error', 10_500],
])('finds %j after %s, if the engine forgets the time from %d ms', (found, errorCode, since) => {
  const lines: Line[] = [...ran, [11, { ...failed, code: errorCode }], [13, { type: 'forgot', since }]];
  expect(judge([cut, ...lines])).toEqual([found]);
});

it.each([
  [false, 'b', 12],
  [true, 'b', 9],
  [true, 'a', 12],
])('judges a tick as given up early: %s, if the event names %s, and b dies at %d s', (isEarly, node, at) => {
  const faults = judge([
    cut,
    [2, { type: 'launched', name: 'b', isApi: false, ...code }, 2],
    [10, { ...began, attempt: 4 }],
    [at, { type: 'exited', how: 'kill' }, 2],
    [15, { ...interrupted, isRepeated: false, node }],
  ]);
  expect(faults.includes('a tick is given up with attempts left')).toBe(isEarly);
});

it('takes an interrupted run as the one that stands in for a missed tick', () => {
  const lost: Line = [23, { ...interrupted, dueAt: 20_000 }];
  expect(judge([cut, [22, { ...missed, isReplaced: false }], lost])).toEqual([]);
});

it('accepts a merged or repeated tick if the story has a cause', () => {
  expect(judge([cut, [22, missed]], ['report'])).toEqual([]);
  expect(judge([cut, ...ran, [12, interrupted], [13, { ...began, run: 'b' }]], ['report'])).toEqual([]);
});

describe('on a day with chores', () => {
  const step = (second: number, chore: Chore, how: 'began' | 'ended' | 'threw' = 'began', pid = 1): Line => [
    second,
    { type: 'chore', chore, step: how, key: 'k', id: 1 },
    pid,
  ];
  const lead = (...seconds: number[]): Line[] => seconds.map((second) => [second, { type: 'led', token: 1 }]);
  const chimes = [20, 40, 60].map((second) => step(second, 'chime'));
  const dropped: Line = [30, { type: 'dropped', chore: 'chime', dueAt: 20_000 }];
  const seen: Line[] = [...answer(1, 'order'), [2, { type: 'witnessed', key: 'k', id: 1 }]];
  const shipped = [step(3, 'shipment'), step(4, 'shipment', 'ended')];

  it.each<[string[], Line[]]>([
    [[], [...lead(1, 25, 65), ...chimes, step(60, 'round'), ...seen, ...shipped]],
    [['a tick of a @Cron() is skipped'], lead(1, 25)],
    [[], [...lead(1, 25), dropped]],
    [['a tick of a @Cron() starts twice, or early'], [...lead(1, 5), ...chimes, step(65, 'chime')]],
    [['an @Interval() loses its rate'], [...lead(1, 65), ...chimes]],
    [['an @Interval() runs too often'], [step(60, 'round'), step(90, 'round')]],
    [['a task begins before the last farewell has ended'], [step(0.5, 'farewell', 'began', 2)]],
    [
      ['a task does not restart after an error', '0 nodes run the task'],
      [...lead(1, 35), step(20, 'chime'), step(2, 'task', 'threw')],
    ],
    [['a listener misses a key'], seen],
    [['a listener gets a change twice without a cause'], [...seen, ...shipped, step(9, 'shipment')]],
  ])('finds %j', (faults, lines) => {
    expect(judge([step(1, 'task'), ...lines], [], { seed: 17 })).toEqual(faults);
  });

  it.each([
    [957, false],
    [1_000, true],
  ])('judges a tick that is early by a clock %i ms ahead as a fault: %s', (byMs, isFault) => {
    const lines: Line[] = [
      [1, { type: 'launched', name: 'b', isApi: false, ...code }, 2],
      [1, green, 2],
      ...lead(1, 5),
      [14, { type: 'skewed', byMs, until: 50_000 }],
      step(20 - byMs / 1_000, 'chime'),
    ];
    expect(judge(lines, [], { seed: 17 }).includes('a tick of a @Cron() starts twice, or early')).toBe(
      isFault,
    );
  });

  it.each([
    [false, 'b'],
    [true, 'c'],
  ])('judges a second call as causeless: %s, while %s starts after a crash of b', (isCauseless, name) => {
    const launched = { type: 'launched', isApi: false, ...code } as const;
    const restart: Line[] = [
      [-90, { ...launched, name: 'b' }, 2],
      [-80, { type: 'exited', how: 'kill' }, 2],
      [2, { ...launched, name }, 3],
    ];
    const faults = judge([...restart, step(1, 'task'), ...seen, ...shipped, step(9, 'shipment')], [], {
      seed: 17,
    });
    expect(faults.includes('a listener gets a change twice without a cause')).toBe(isCauseless);
  });
});

it.each([
  [false, 35, true, true],
  [true, 25, true, true],
  [true, 35, false, true],
  [true, 35, true, false],
])(
  'L13: judges a step down as needless: %s, after %i s, on an API process: %s, with a catalog: %s',
  (isNeedless, second, isApi, hasCatalog) => {
    const lines: Line[] = [
      [1, { type: 'launched', name: 'b', isApi, ...code }, 2],
      [1, green, 2],
      [second, { type: 'gave', right: 'feed', token: 1 }, 2],
    ];
    const faults = judge(lines, [], hasCatalog ? { catalog: { callMs: 5, busyMs: 0 } } : {});
    expect(faults.includes('the feed is lost in a calm')).toBe(isNeedless);
  },
);

it.each([
  [true, 61],
  [false, 62],
])(
  'judges a step down as needless: %s, after a task has thrown in the seconds 2 and %i',
  (isNeedless, second) => {
    const faults = judge([
      [2, { type: 'chore', chore: 'task', step: 'threw', id: 1 }],
      [second, { type: 'chore', chore: 'task', step: 'threw', id: 1 }],
      [63, { type: 'gave', right: 'feed', token: 1 }],
    ]);
    expect(faults.includes('the feed is lost in a calm')).toBe(isNeedless);
  },
);

it.each([
  [true, 'seen'],
  [false, 'began'],
] as const)(
  'expects a starting leader to step down: %s, after the step %s of its listener',
  (isExpected, step) => {
    const faults = judge([
      [1, { type: 'launched', name: 'b', isApi: false, ...code }, 2],
      [2, { type: 'led', token: 1 }, 2],
      [8, { type: 'item', step, key: 'item-1', id: 1 }, 2],
      [9, { type: 'led', token: 1 }, 2],
    ]);
    expect(faults.includes('a starting leader does not step down')).toBe(isExpected);
  },
);

describe('in a loaded story', () => {
  const published = [1, 2, 3].flatMap((id) => answer(id, 'publish'));
  const hear = (...ids: number[]): Line[] => ids.map((id) => [id, { type: 'heard', id }]);
  const meetB: Line[] = [
    [1, { type: 'launched', name: 'b', isApi: false, ...code }, 2],
    [1, green, 2],
    [2, { type: 'turned', subject: 'b', isOn: true }],
  ];
  const endB = (how: 'stop' | 'kill'): Line[] => [
    ...(how === 'stop' ? [[9, { type: 'stopping' }, 2] as const] : []),
    [9, { type: 'exited', how }, 2],
  ];
  const reportB = (reason: string): Line => [9, { type: 'turned', subject: 'b', isOn: false, reason }];
  const vault = (second: number, token: number): Line => [second, { ...took, right: 'vault', token }];
  const shelves = (...items: string[]): Line[] => [
    ...answer(1, 'shelve'),
    [5, { type: 'listed', what: 'shelves', items }],
  ];
  const wipe: Line[] = [
    [3, { type: 'act', deed: 'wipe', ms: 0 }, 0],
    [3, { type: 'forgot', since: 0 }, 0],
    [4, { type: 'gave', right: 'vault', token: 1 }],
  ];
  const outage: Line = [3, { type: 'disturbed', how: 'outage', until: 8_000 }];

  it.each<[string, Line[], Line[]]>([
    ['a message is skipped', [...published, ...hear(1, 3)], [...published, ...hear(1, 3), cut]],
    [
      'a node is reported as left without a shutdown',
      [...meetB, ...endB('kill'), reportB('left')],
      [...meetB, ...endB('stop'), reportB('left')],
    ],
    [
      'a shutdown is reported as a failure',
      [...meetB, ...endB('stop'), reportB('failed')],
      [...meetB, ...endB('kill'), reportB('failed')],
    ],
    [
      'a running node is reported down',
      [...meetB, outage, reportB('failed')],
      [...meetB, cut, reportB('failed')],
    ],
    [
      'a node logs a fault of its own',
      [[2, { type: 'log', text: 'a peer sent invalid data' }]],
      [[2, { type: 'log', text: 'the job failed' }]],
    ],
    [
      'the vault is granted soon after a wipe',
      [vault(2, 1), ...wipe, vault(12, 2)],
      [vault(2, 1), ...wipe, vault(13, 2)],
    ],
    [
      'a lock is held after its successor has it',
      [vault(2, 2), [3, { type: 'held', token: 1, since: 2_001 }]],
      [vault(2, 2), [3, { type: 'held', token: 1, since: 1_999 }]],
    ],
    [
      'plain and conditional writes have no common order',
      shelves('k-label=conditional', 'k-stock=9'),
      shelves('k-label=plain', 'k-stock=9'),
    ],
    [
      'a node keeps too many connections',
      [[2, { type: 'wired', connections: 4 }]],
      [[2, { type: 'wired', connections: 3 }]],
    ],
  ])('finds that %s', (fault, wrong, right) => {
    expect(judge(wrong)).toContain(fault);
    expect(judge(right)).not.toContain(fault);
  });
});

describe('in an overload', () => {
  const tally = (kind: string, outcome = 'done', slow = 0): Tally => ({ kind, outcome, count: 1, slow });
  const sums = { 'hot lock': 0, 'hot update': 0 };
  const round = (second: number, memory: number, ...tallies: Tally[]): Line[] => [
    [second, { type: 'weighed', tallies, open: 0, sums, memory, sentBytes: 0 }],
    [second, { type: 'crowded', step: 'round' }],
  ];
  const rounds = (...sizes: number[]): Line[] => sizes.flatMap((memory, index) => round(index + 3, memory));
  const idle = (bytesPerSecond: number): Line[] => [
    [1, { type: 'idled', bytesPerSecond: 100 }],
    [30, { type: 'idled', bytesPerSecond }],
  ];
  const warn = (code: string): Line[] => [[3, { ...green, warnings: [code] }]];
  const overload: Line[] = [
    [2, { type: 'crowded', step: 'came' }],
    [20, { type: 'crowded', step: 'left' }],
  ];

  it.each<[string, Line[], Line[]]>([
    ['an overload starves permit', round(3, 1), round(3, 1, tally('permit'))],
    ['an overload starves login', round(3, 1), [...round(4, 1), ...answer(3, 'login')]],
    ['an overload holds a tick up', [[26, began]], [[24, began]]],
    ['login fails in a calm', refuse(30), refuse(15)],
    [
      'a refusal does not name the overload (import)',
      round(3, 1, tally('import', 'CLUSTER_CALL_TIMEOUT')),
      round(3, 1, tally('import', 'CLUSTER_STORE_BUSY')),
    ],
    [
      'no import is refused with CLUSTER_STORE_BUSY',
      round(3, 1, tally('import')),
      round(3, 1, tally('import', 'CLUSTER_STORE_BUSY')),
    ],
    [
      'writes are refused slowly',
      round(3, 1, tally('import', 'CLUSTER_STORE_BUSY', 1)),
      round(3, 1, tally('import', 'CLUSTER_STORE_BUSY')),
    ],
    [
      'an overload raises CLUSTER_ENGINE_FAILED',
      warn('CLUSTER_ENGINE_FAILED'),
      warn('CLUSTER_LIMIT_REACHED'),
    ],
    [
      'the sum of the hot lock is wrong',
      [...idle(100), ...round(3, 1, tally('hot lock'))],
      [...idle(100), ...round(3, 1)],
    ],
    ['an overload leaves idle traffic behind', idle(151), idle(150)],
    ['memory grows in an overload', rounds(50, 100, 111), rounds(50, 100, 109)],
  ])('finds that %s', (fault, wrong, right) => {
    expect(judge([...overload, ...wrong])).toContain(fault);
    expect(judge([...overload, ...right])).not.toContain(fault);
  });
});

describe('on a day with a catalog', () => {
  const item = (second: number, step: 'seen' | 'began' | 'ended', id = 1, key = 'item-1'): Line => [
    second,
    { type: 'item', step, key, id },
  ];
  const index = (second: number, id = 1): Line[] => [item(second, 'began', id), item(second, 'ended', id)];
  const spoil = (...seconds: number[]): Line[] =>
    seconds.map((second) => item(second, 'began', 1, 'item-spoilt'));
  const blocks = [10, 40].map((second): Line => [
    second,
    { type: 'disturbed', how: 'block', until: second * 1_000 },
  ]);
  const gaveUp: Line = [99, { type: 'gaveUp', text: '1 event of item-spoilt is given up' }];

  it.each<[string[], Line[]]>([
    [[], [item(2, 'seen'), ...index(3), item(4, 'seen', 0), ...index(5, 0)]],
    [['a listener lacks the latest value of a key'], [item(2, 'seen'), ...index(3), item(4, 'seen', 2)]],
    [['a listener misses a key that is gone'], [item(2, 'seen'), ...index(3), item(4, 'seen', 0)]],
    [['a listener gets an item twice without a cause'], [...index(3), ...index(4)]],
    [[], [...spoil(10, 40), ...blocks, gaveUp]],
    [['an event breaks off the next leader at once'], [...spoil(10, 15), ...blocks, gaveUp]],
    [['an event breaks off more than two leaders'], [...spoil(10, 40, 70), ...blocks, gaveUp]],
    [['a harmful event is neither repeated nor reported'], [...spoil(10, 40), ...blocks]],
    [['an event is given up without a cause'], [gaveUp]],
  ])('finds %j', (faults, lines) => {
    expect(judge(lines)).toEqual(faults);
  });
});

it.each(Object.entries(EXCUSES))('has the excuse %s from the page on guarantees', (_, sentence) => {
  const text = readFileSync(join(__dirname, '../../../docs/reference/guarantees.md'), 'utf8');
  expect(text.replace(/\s+/g, ' ')).toContain(sentence);
});
