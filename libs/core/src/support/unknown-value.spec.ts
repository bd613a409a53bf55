import { asError, codeOf, messageOf, stackOf } from './unknown-value.js';

const revoked = Proxy.revocable({}, {});
revoked.revoke();
const throwing = {
  get: () => {
    throw new Error('a getter');
  },
};

describe('readers of thrown values', () => {
  it.each([
    ['an object without a prototype', Object.create(null)],
    ['a revoked proxy', revoked.proxy],
    [
      'an error with getters that throw',
      Object.create(Error.prototype, { message: throwing, code: throwing, stack: throwing }),
    ],
  ])('never throw on %s', (_, thrown: unknown) => {
    expect([messageOf(thrown), codeOf(thrown), stackOf(thrown)]).toEqual([
      'something that has no text',
      undefined,
      undefined,
    ]);
    expect(asError(thrown)).toBeInstanceOf(Error);
  });

  it('return the error itself, or an error with the text of another value', () => {
    const error = new Error('e');
    expect(asError(error)).toBe(error);
    expect(asError('late').message).toBe('late');
    expect(messageOf(Object.assign(new Error(), { message: 7 }))).toBe('7');
    expect(messageOf(new AggregateError([new Error('refused')]))).toBe('refused');
  });
});
