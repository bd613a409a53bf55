import { patchLease } from './lease-patch.js';
import { readLease, writeLease } from './lease-record.js';

const released = {
  metadata: {
    name: 'shop',
    uid: 'u',
    resourceVersion: '7',
    labels: { a: 'b' },
    annotations: { other: 'x', 'nest-cluster/fencing-token': '5', 'nest-cluster/released-token': '5' },
  },
  spec: { holderIdentity: '', leaseDurationSeconds: 2, renewTime: '2026-01-01T00:00:00.000000Z' },
};
const change = {
  base: readLease(released),
  era: undefined,
  holder: { name: 'n1', incarnation: 'i' },
  token: 6,
  durationMs: 2_000,
};

describe('the patch of a Lease', () => {
  const steps = (read: object) => {
    const patch = patchLease(
      read,
      writeLease('shop', { ...change, base: readLease(read) }, 1_800_000_000_000),
    );
    return patch?.map(({ op, path, value }) => [op, path, value].join(' ').trim());
  };

  it('tests and changes only the fields of the election (L1)', () => {
    expect(steps(released)).toEqual([
      'test /metadata/uid u',
      'test /metadata/annotations/nest-cluster~1fencing-token 5',
      'test /spec/holderIdentity',
      'test /spec/renewTime 2026-01-01T00:00:00.000000Z',
      'add /metadata/annotations/nest-cluster~1fencing-token 6',
      'add /metadata/annotations/nest-cluster~1format 1',
      'test /metadata/annotations/nest-cluster~1released-token 5',
      'remove /metadata/annotations/nest-cluster~1released-token',
      'add /spec/holderIdentity n1_i',
      'add /spec/renewTime 2027-01-15T08:00:00.000000Z',
      'add /spec/acquireTime 2027-01-15T08:00:00.000000Z',
      'add /spec/leaseTransitions 1',
    ]);
  });

  it('does not exist if a tested field is missing', () => {
    expect(steps({ ...released, spec: { holderIdentity: '' } })).toBeUndefined();
    expect(steps({ ...released, metadata: { name: 'shop', uid: 'u' } })).toBeUndefined();
  });
});
