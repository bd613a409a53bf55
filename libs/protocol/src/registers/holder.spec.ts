import { createHolder, type HolderInput } from './holder.js';

const GRANTED: HolderInput = {
  type: 'answered',
  outcome: { type: 'done', register: { value: 'own', ttlMs: 900, revision: 7 }, version: 7 },
};
const CONFLICT: HolderInput = {
  type: 'answered',
  outcome: { type: 'conflict', register: undefined, version: 8 },
};
const UNKNOWN: HolderInput = { type: 'answered', outcome: { type: 'unknown' } };
const TICK: HolderInput = { type: 'tick' };
const RELEASE: HolderInput = { type: 'release', keepMs: 0 };

/** Returns a function that steps a holder whose first write is under way, and names the effects. */
function acquiring(isPrivate = false): (ms: number, input: HolderInput) => string {
  const holder = createHolder({
    key: 'lock:a',
    value: 'own',
    ttlMs: 900,
    waitMs: 5_000,
    renewals: 3,
    isPrivate,
  });
  const at = (ms: number, input: HolderInput): string =>
    holder
      .step(input, { mono: ms, wall: ms })
      .map((effect) => (effect.type === 'call' ? effect.operation.type : effect.type))
      .join(' ');
  at(0, { type: 'acquire' });
  return at;
}

describe('the holder of a lease', () => {
  it('never reports a lease that ended while the answer was under way (X1)', () => {
    const at = acquiring();
    expect(at(450, GRANTED)).toBe('renew');
    expect(at(1_351, GRANTED)).toBe('renew');
    expect(at(1_352, CONFLICT)).toBe('write');
    expect(at(1_353, GRANTED)).toBe('acquired');
  });

  it.each([
    ['gives up before its time to live ends (X1)', false, 'lost ended'],
    ['keeps trying if no other holder uses its key', true, ''],
  ])('%s', (_what, isPrivate, effects) => {
    const at = acquiring(isPrivate);
    at(1, GRANTED);
    expect([at(300, TICK), at(301, UNKNOWN), at(351, TICK)]).toEqual(['renew', '', 'renew']);
    expect(at(810, TICK)).toBe(effects);
  });

  it('frees what a failed call got, when there is a quorum again (X3)', () => {
    const at = acquiring();
    expect([at(1, UNKNOWN), at(2, UNKNOWN), at(52, TICK)]).toEqual(['denied read', '', 'read']);
    expect([at(53, GRANTED), at(54, UNKNOWN), at(104, TICK)]).toEqual(['delete', '', 'delete']);
    expect(at(105, CONFLICT)).toBe('ended');
  });

  it('leaves the register of another holder alone', () => {
    const at = acquiring();
    const register = { value: 'other', ttlMs: 900, revision: 7 };
    expect(at(1, RELEASE)).toBe('read');
    expect(at(2, { type: 'answered', outcome: { type: 'done', register, version: 7 } })).toBe('ended');
  });

  it('tries to release for one time to live', () => {
    const at = acquiring();
    at(1, GRANTED);
    expect([at(2, RELEASE), at(902, UNKNOWN)]).toEqual(['delete', 'ended']);
  });
});
