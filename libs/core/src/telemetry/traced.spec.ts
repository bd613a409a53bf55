import { context, propagation, SpanStatusCode, trace } from '@opentelemetry/api';
import { ClusterError } from '@nest-cluster/protocol';
import { registerSdk, removeSdk, spans } from './recorded-spans.fixture.js';
import { traced, traceparent } from './traced.js';

const PARENT = '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01';

afterEach(removeSdk);

describe('without an SDK', () => {
  it('the work runs, and there is no context to send', () => {
    expect(traced('work', { parent: PARENT }, () => [trace.getActiveSpan(), traceparent()])).toEqual([
      undefined,
      '',
    ]);
  });
});

describe('with an SDK', () => {
  beforeEach(registerSdk);

  it('a span ends with the promise of its work', async () => {
    let end = (_result: number): void => undefined;
    const result = traced('work', {}, () => new Promise<number>((resolve) => (end = resolve)));
    expect(spans).toEqual([]);
    end(7);
    expect(await result).toBe(7);
    expect(spans).toMatchObject([{ name: 'work', kind: 'INTERNAL', attributes: {} }]);
  });

  it('an error is recorded by its code or class, without its message', async () => {
    const error = new ClusterError('CLUSTER_CONDITION_FAILED', 'seat:12 was not changed');
    await expect(traced('write', {}, () => Promise.reject(error))).rejects.toBe(error);
    expect(() =>
      traced('call', {}, () => {
        throw new RangeError('too many');
      }),
    ).toThrow('too many');
    const status = SpanStatusCode.ERROR;
    expect(spans).toMatchObject([
      { name: 'write', status, attributes: { 'error.type': 'CLUSTER_CONDITION_FAILED' } },
      { name: 'call', status, attributes: { 'error.type': 'RangeError' } },
    ]);
  });

  it('calls `then` of a query builder once', async () => {
    let queries = 0;
    // oxlint-disable-next-line unicorn/no-thenable
    const query = { then: (resolve: (rows: number) => void) => resolve(++queries) };
    expect(await traced('query', {}, () => query)).toBe(1);
    expect(queries).toBe(1);
  });

  it('a span has the parent that came with a message, or none, whatever span is current', () => {
    traced('current', {}, () => {
      for (const parent of [PARENT, '', 'malformed', PARENT.replaceAll(/[1-9a-f]/gu, '0')])
        traced('handler', { parent }, () => undefined);
      traced('call', {}, () => undefined);
    });
    const current = spans.at(-1)?.id;
    expect(spans.map(({ parent }) => parent)).toEqual([
      'b7ad6b7169203331',
      undefined,
      undefined,
      undefined,
      current,
      undefined,
    ]);
  });

  it('a `traceparent` of another form is not sent', () => {
    const propagatorOf = (value: string) => {
      propagation.disable();
      propagation.setGlobalPropagator({
        fields: () => [],
        inject: (_context, carrier, setter) => setter.set(carrier, 'traceparent', value),
        extract: (from) => from,
      });
    };
    for (const value of ['', 'x'.repeat(100_000), `${PARENT}-more`]) {
      propagatorOf(value);
      expect(traceparent()).toBe('');
    }
    propagatorOf(PARENT);
    expect(traceparent()).toBe(PARENT);
  });

  it('an SDK without a context manager records spans without parents', () => {
    context.disable();
    traced('outer', {}, () => traced('inner', { parent: PARENT }, () => expect(traceparent()).toBe('')));
    expect(spans.map(({ name, parent }) => [name, parent])).toEqual([
      ['inner', undefined],
      ['outer', undefined],
    ]);
  });
});
