import { continueStory, isNews } from './story.js';

const state = (at: number, name: string) => ({ type: 'stateChanged', at, state: name });
const leader = (at: number, token: number | null) => ({
  type: 'leaderChanged',
  at,
  leader: token && { token },
});
const up = (at: number, incarnation: string) => ({ type: 'nodeUp', at, node: { incarnation } });
const down = (at: number, incarnation: string) => ({ ...up(at, incarnation), type: 'nodeDown' });

const TOLD = [
  leader(1, 1),
  state(1, 'green'),
  down(10, 'a1'),
  state(10, 'yellow'),
  leader(11, 2),
  up(55, 'a2'),
];

it('leaves out what only a starting node notices', () => {
  const own = [
    up(55, 'a2'),
    up(56, 'b'),
    state(56, 'yellow'),
    leader(57, 2),
    up(58, 'd'),
    state(58, 'green'),
  ];
  expect(continueStory(TOLD, own, new Set(['b']))).toEqual([...TOLD, up(58, 'd'), state(58, 'green')]);
});

it('keeps the later view of the older node', () => {
  const told = [...TOLD, state(60, 'green')];
  expect(continueStory(told, [state(56, 'yellow')], new Set())).toEqual(told);
});

it.each([
  [down(60, 'a1'), false],
  [up(60, 'a1'), true],
  [down(60, 'a2'), true],
  [leader(60, 2), false],
  [leader(60, null), true],
  [state(60, 'yellow'), false],
])('%j is news: %s', (event, expected) => {
  expect(isNews(TOLD, event)).toBe(expected);
});
