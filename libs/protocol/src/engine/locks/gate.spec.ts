import { Gate, type GateRequest, type GateSurvey } from './gate.js';

const WALL = 1_800_000_000_000;
const CLOCK = WALL * 1_000;
const MINUTE = 60_000_000;

const gateWith = (offset: number): GateSurvey['gate'] => ({
  revision: 1,
  era: 'old',
  content: { era: 'old', offset },
});

/** The offset for a new era whose last write is a minute old. `seen`: the gate that the node has known before. */
function findOffset(survey: Partial<GateSurvey>, seen?: GateSurvey['gate']): number | undefined {
  const requests: GateRequest[] = [];
  const gate = new Gate((request) => requests.push(request));
  const start = { mono: 0, wall: WALL - 20_000 };
  if (seen) gate.takeSurvey({ gate: seen, head: { era: 'old', revision: 1 }, intactMs: 0 }, start);
  for (const now of [start, { mono: 20_000, wall: WALL }]) {
    gate.tick(now);
    gate.takeSurvey(
      { gate: undefined, head: { era: 'new', revision: CLOCK - MINUTE }, intactMs: 0, ...survey },
      now,
    );
  }
  return requests.at(-1)?.write?.content?.offset;
}

describe('G2: the offset of tokens', () => {
  it('does not include a quiet time if revisions follow a clock', () => {
    expect(findOffset({ clock: CLOCK })).toBe(0);
    expect(findOffset({ clock: CLOCK, head: { era: 'new', revision: 0 } })).toBe(0);
  });

  it('makes up for a server whose clock is behind', () => {
    expect(findOffset({ clock: CLOCK - 500 })).toBe(500);
  });

  it.each([CLOCK, undefined])('is not below a stored one (clock: %s)', (clock) => {
    expect(findOffset({ clock, gate: gateWith(9 * MINUTE) })).toBe(9 * MINUTE);
  });

  it('is not below one that the engine has lost, or replaced by an older one', () => {
    for (const gate of [undefined, gateWith(MINUTE)])
      expect(findOffset({ clock: CLOCK, gate }, gateWith(9 * MINUTE))).toBe(9 * MINUTE);
  });

  it('lifts counted revisions only to the clock after a loss', () => {
    expect(findOffset({}, gateWith(9 * MINUTE))).toBe(MINUTE);
  });
});
