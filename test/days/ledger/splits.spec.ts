/** Each rule about splits notices its fault in a few notes, and only there. */
import type { MeshSetup } from '../story/mesh-story.js';
import type { Fact, Verb } from '../story/notes.js';
import type { Setup } from '../story/story.js';
import { Journal } from './journal.js';
import {
  findCauselessLosses,
  findCrossedJots,
  findUnreportedSplits,
  findWrongJots,
  findWrongMinorities,
} from './splits.js';

type Line = readonly [at: number, pid: number, fact: Fact];

const RULES = [
  findCauselessLosses,
  findCrossedJots,
  findUnreportedSplits,
  findWrongJots,
  findWrongMinorities,
];
const PIDS = [1, 2, 3];

const status = (state: string): Fact => ({ type: 'status', state, isLeader: false, warnings: [] });
const jotted = (at: number, pid: number, isThere = true): Line => [
  at,
  pid,
  { type: 'jotted', key: 'k', isThere },
];
const ask = (at: number, pid: number, verb: Verb): Line => [
  at,
  pid,
  { type: 'called', id: at, verb, key: 'k', dueAt: 0 },
];
const answer = (at: number, pid: number, verb: Verb): Line[] => [
  ask(at, pid, verb),
  [at, pid, { type: 'answered', id: at, result: undefined }],
];

const REPORTS = PIDS.map((pid): Line => [21, pid, { type: 'parted' }]);
const JOT = [...REPORTS, ...answer(15, 1, 'jot'), jotted(15, 1)];
const MERGED = [...JOT, jotted(31, 2), jotted(31, 3)];
const REFUSED: Line[] = [
  ...REPORTS,
  ask(15, 1, 'jot'),
  [15, 1, { type: 'refused', id: 15, code: 'CLUSTER_MINORITY' }],
];
const WIPE: Line = [40, 0, { type: 'disturbed', how: 'wipe', until: 50 }];
const mourn = (cause: string): Line[] => [...REPORTS, [45, 1, { type: 'mourned', cause }]];

/** The first process is apart from 10 to 20. */
function judge(mesh: Partial<MeshSetup>, lines: readonly Line[]): string[] {
  const journal = new Journal({ setup: { mesh } as Setup, recipes: [], options: {}, acts: [] });
  const frame: Line[] = [
    ...PIDS.flatMap((pid): Line[] => [
      [1, pid, { type: 'launched' } as Fact],
      [2, pid, status('green')],
    ]),
    [10, 0, { type: 'split', sides: [[1], [2, 3]], until: 20, isNoticed: true }],
    [12, 1, status('red')],
  ];
  for (const [at, pid, fact] of [...frame, ...lines]) journal.add({ ...fact, at, pid });
  return [...new Set(RULES.flatMap((find) => Array.from(find(journal), ({ fault }) => fault)))];
}

it.each<[string[], Partial<MeshSetup>, Line[]]>([
  [[], {}, MERGED],
  [['a partition is not reported'], {}, REPORTS.slice(1)],
  [['a write of one side is not merged'], {}, JOT],
  [[], { minority: 'read-only' }, REFUSED],
  [['a minority refuses a write against its option'], {}, REFUSED],
  [['a minority accepts a write against its option'], { minority: 'read-only' }, MERGED],
  [[], { recovery: 'manual' }, [...MERGED, ...answer(30, 2, 'merge')]],
  [
    ['a write reaches another side before a choice'],
    { recovery: 'manual' },
    [...MERGED, ...answer(32, 2, 'merge')],
  ],
  [[], { recovery: 'manual' }, [...JOT, ...answer(30, 2, 'keep'), jotted(31, 1, false)]],
  [['a write of a dropped side stays'], { recovery: 'manual' }, [...JOT, ...answer(30, 2, 'keep')]],
  [[], {}, [WIPE, ...mourn('votersLost')]],
  [['a loss is reported without a cause'], {}, mourn('votersLost')],
  [['a loss is reported without a cause'], {}, [WIPE, ...mourn('merged')]],
])('finds %j with %j', (faults, mesh, lines) => {
  expect(judge(mesh, lines)).toEqual(faults);
});
