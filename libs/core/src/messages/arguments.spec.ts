import { TIMER_MAX_MS } from '../support/runtime.js';
import { checkGroup, checkTopic, requestLimits, type RequestOptions } from './arguments.js';
import { messageSubscription } from './message.decorators.js';

const circular: unknown[] = [];
circular.push(circular);
const revoked = Proxy.revocable({}, {});
revoked.revoke();
const throwing = {
  get [Symbol.toStringTag](): string {
    throw new Error('a getter');
  },
  toJSON: () => {
    throw new Error('toJSON');
  },
};

const invalid = (message: string) =>
  expect.objectContaining({
    code: 'CLUSTER_OPTIONS_INVALID',
    message: expect.stringContaining(message) as string,
  }) as Error;

describe('options of requests', () => {
  it('have defaults', () => {
    expect(requestLimits(undefined)).toEqual({ timeoutMs: 5_000, signal: undefined });
    const { signal } = new AbortController();
    expect(requestLimits({ timeoutMs: TIMER_MAX_MS, signal })).toEqual({ timeoutMs: TIMER_MAX_MS, signal });
  });

  it.each([5000n, '5,000', 0, -1, NaN, Infinity, TIMER_MAX_MS + 1, null, {}, circular])(
    'reject timeoutMs: %p',
    (timeoutMs) => {
      expect(() => requestLimits({ timeoutMs } as RequestOptions)).toThrow(
        invalid('pass a number of milliseconds above 0'),
      );
    },
  );

  it.each([
    ['an AbortController', new AbortController()],
    ['null', null],
    ['an object that looks like a signal', { aborted: false }],
    ['an object whose getters throw', throwing],
  ])('reject %s as signal', (_, signal) => {
    expect(() => requestLimits({ signal } as RequestOptions)).toThrow(
      invalid('pass the signal of an AbortController'),
    );
  });

  it('reject a timeout in place of the options', () => {
    expect(() => requestLimits(5_000 as RequestOptions)).toThrow(invalid('the options are 5000'));
  });
});

describe('topics and groups', () => {
  it.each([
    ['an empty text', ''],
    ['a lone surrogate', 'a\ud800b'],
    ['a text that is too long', 'ü'.repeat(257)],
    ['a bigint', 7n],
    ['a symbol', Symbol('topic')],
    ['a circular list', circular],
    ['a revoked proxy', revoked.proxy],
    ['an object whose getters throw', throwing],
  ])('reject %s', (_, value) => {
    expect(() => checkTopic(value)).toThrow(invalid('a topic is well-formed text of 1 to 255 bytes, not '));
    expect(() => checkGroup(value)).toThrow(invalid('a group is well-formed text of 1 to 512 bytes, not '));
  });

  it('accept any well-formed text', () => {
    expect(() => checkTopic('größe 😀')).not.toThrow();
  });
});

it.each([0, 1.5, Symbol('s'), null])('a handler rejects concurrency: %p', (concurrency) => {
  expect(() => messageSubscription('t', { concurrency } as { concurrency: number })).toThrow(
    invalid('it must be a whole number from 1'),
  );
});
