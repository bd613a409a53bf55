import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readLease, TOKEN_ANNOTATION, writeLease } from './lease-record.js';

describe('the Lease object', () => {
  it('keeps fields of other writers, and has timestamps with six digits', () => {
    const base = readLease({
      metadata: {
        name: 'x',
        resourceVersion: '7',
        uid: 'u',
        labels: { team: 'a' },
        annotations: { note: 'b' },
      },
      spec: { leaseTransitions: 3 },
    } as object);
    const holder = { name: 'pod_0', incarnation: 'f'.repeat(32) };
    const object = writeLease(
      'x',
      { base, era: undefined, holder, token: 8, durationMs: 10_000 },
      1_800_000_000_123,
    );
    expect(object).toMatchObject({
      metadata: {
        uid: 'u',
        resourceVersion: '7',
        labels: { team: 'a' },
        annotations: { note: 'b', [TOKEN_ANNOTATION]: '8' },
      },
      spec: { leaseTransitions: 4, leaseDurationSeconds: 10, renewTime: '2027-01-15T08:00:00.123000Z' },
    });
    expect(readLease(object).holder).toEqual(holder);
  });

  it('marks a released Lease with its token, and removes the mark in the next term', () => {
    const released = { base: null, era: undefined, holder: null, token: 8, durationMs: 10_000 };
    const free = readLease(writeLease('x', released, 0));
    expect(free).toMatchObject({ holder: null, isGivenBack: true, token: 8 });
    const holder = { name: 'pod-0', incarnation: 'f'.repeat(32) };
    const held = writeLease('x', { ...released, base: free, holder, token: 9 }, 0) as {
      readonly spec: object;
    };
    const emptied: object = { ...held, spec: { ...held.spec, holderIdentity: '' } };
    expect(readLease(emptied).isGivenBack).toBe(false);
  });

  it.each([
    ['without a mark', {}],
    ['with the mark of an earlier term', { 'nest-cluster/released-token': '4' }],
  ])('is not released if it has no holder, and is %s', (_, mark) => {
    const annotations = { [TOKEN_ANNOTATION]: '5', ...mark };
    const object: object = { metadata: { annotations }, spec: { holderIdentity: '' } };
    expect(readLease(object)).toMatchObject({ holder: null, isGivenBack: false, token: 5 });
  });

  it.each([String(2 ** 53 - 1), '9'.repeat(20), '-1', '1.5', 'x', ''])(
    'has no valid token if the annotation is "%s"',
    (token) => {
      const object: object = { metadata: { annotations: { [TOKEN_ANNOTATION]: token } } };
      expect(readLease(object).token).toBe(Infinity);
    },
  );
});

/** Clusters have stored these objects. A change needs a new format, and both must stay readable. */
describe('format 1 of the Lease', () => {
  const holder = { name: 'pod_0', incarnation: 'f0' };
  const time = '2027-01-15T08:00:00.123000Z';
  const stored = (annotations: object, spec: object): object => ({
    apiVersion: 'coordination.k8s.io/v1',
    kind: 'Lease',
    metadata: { name: 'x', annotations: { 'nest-cluster/fencing-token': '8', ...annotations } },
    spec: { leaseDurationSeconds: 10, renewTime: time, ...spec },
  });

  it.each([
    [holder, {}, { holderIdentity: 'pod_0_f0', acquireTime: time, leaseTransitions: 1 }],
    [null, { 'nest-cluster/released-token': '8' }, { holderIdentity: '' }],
  ])('is written, and read with and without its number: holder %j', (held, annotations, spec) => {
    const record = { holder: held, token: 8, durationMs: 10_000 };
    const numbered = stored({ ...annotations, 'nest-cluster/format': '1' }, spec);
    expect(writeLease('x', { ...record, base: null, era: undefined }, Date.parse(time))).toEqual(numbered);
    for (const object of [numbered, stored(annotations, spec)])
      expect(readLease(object)).toMatchObject({ ...record, isGivenBack: held === null });
  });

  it('is read as the first release wrote it', () => {
    const text = readFileSync(join(__dirname, 'lease-of-0.1.0.json'), 'utf8');
    const term = { token: 1_799_049_600_000, durationMs: 10_000 };
    expect(Object.values(JSON.parse(text) as Record<string, object>).map(readLease)).toMatchObject([
      { ...term, holder: { name: 'shop-0', incarnation: 'f'.repeat(32) } },
      // That release did not mark a Lease as given back, so the next holder waits.
      { ...term, holder: null, isGivenBack: false },
    ]);
  });

  it('is the only one that is read', () => {
    expect(() => readLease(stored({ 'nest-cluster/format': '2' }, {}))).toThrow(
      /format 2.*update nest-cluster/,
    );
  });
});
