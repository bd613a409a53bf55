import type { StoreRevision } from '../backend/store-provider.js';
import type { ReservedStore } from '../backend/mirrored-store.js';
import { conditionFailed } from './conditional-store.js';
import { renewMark } from './marks.js';

/** Returns the requests of a renewal. The engine has the revision 5, and `rivals` other writes follow a read. */
async function listRequests(known: number | undefined, rivals = 0): Promise<string[]> {
  const requests: string[] = [];
  let revision = 5;
  const store: Pick<ReservedStore, 'readReserved' | 'writeReserved' | 'catchUp'> = {
    readReserved: async (key) => {
      requests.push('read');
      const entry = { key, bytes: Buffer.of(), revision };
      revision += rivals;
      return entry;
    },
    writeReserved: async (key: string, _bytes: unknown, expected: StoreRevision) => {
      requests.push(expected === revision ? 'write' : 'conflict');
      if (expected !== revision) throw conditionFailed(key, revision);
      return ++revision;
    },
    catchUp: async () => void requests.push('catch up'),
  };
  await renewMark(store as ReservedStore, 'mark', known);
  return requests;
}

describe('the renewal of a mark', () => {
  it('takes one request if the copy has the mark', async () => {
    expect(await listRequests(5)).toEqual(['write']);
  });

  it.each([4, undefined])(
    'does not take an earlier renewal for its own if the copy has %s',
    async (known) => {
      expect(await listRequests(known)).toEqual(['conflict', 'read', 'write']);
    },
  );

  it('waits for the renewal of another node that follows its read', async () => {
    expect(await listRequests(4, 1)).toEqual(['conflict', 'read', 'conflict', 'catch up']);
  });
});
