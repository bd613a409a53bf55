import type { StoreEngineChange } from '../../backend/store-engine.js';
import { ChangeFollower, type ChangePage } from './change-follower.js';
import { decodeNotice, encodeNotice } from './change-notice.js';

const turn = (): Promise<unknown> => new Promise(setImmediate);
const at = (revision: number): StoreEngineChange => ({ key: 'k', bytes: null, revision });

describe('ChangeFollower', () => {
  let ending: AbortController;
  let follower: ChangeFollower;
  let reported: string[];
  let reads: ((page: ChangePage) => void)[];
  const answer = (revisions: readonly number[], last: number, latest = last): Promise<unknown> => {
    reads.at(-1)?.({ changes: revisions.map(at), last, latest });
    return turn();
  };

  beforeEach(() => {
    [ending, reported, reads] = [new AbortController(), [], []];
    follower = new ChangeFollower(
      1,
      ({ key, revision }, isBehind) => reported.push(`${key}${revision}${isBehind ? '?' : ''}`),
      () => 1e6,
    );
    void follower.follow(() => new Promise((resolve) => reads.push(resolve)), ending.signal);
  });
  afterEach(() => ending.abort());

  it('reports each change once without a further read, also if it is announced during a read', async () => {
    for (const revision of [2, 4, 3]) follower.written([at(revision)], revision - 1, revision);
    await answer([2], 2);
    for (const revision of [4, 5]) follower.written([at(revision)], revision - 1, revision);
    await turn();
    expect([reported, reads.length]).toEqual([['k2', 'k3', 'k4', 'k5'], 1]);
  });

  it('reads once after a gap, and never reports the changes of another history', async () => {
    await answer([], 1);
    for (const revision of [70, 71]) follower.written([at(revision)], revision - 1, revision);
    await turn();
    await answer([2], 2);
    expect([reported, reads.length]).toEqual([['k2'], 2]);
  });

  it('marks changes while later pages are missing, and reports a revision without a change', async () => {
    await answer([3], 3, 5);
    await answer([], 5);
    expect(reported).toEqual(['k3?', '5']);
  });
});

it('keeps the text of a notice, and has changes read if it is too long or of a later format', () => {
  const writes = [Buffer.of(255), null, Buffer.of()].map((bytes) => ({ key: 'ä ,', bytes, expected: 1 }));
  const text = '1,w6QgLA==:/w==,w6QgLA==,w6QgLA==:';
  expect(encodeNotice(writes, text.length)).toBe(text);
  expect(decodeNotice(text, (index) => index)).toEqual(
    writes.map(({ key, bytes }, revision) => ({ key, bytes, revision })),
  );
  for (const other of [encodeNotice(writes, text.length - 1), '2,YQ=='])
    expect(decodeNotice(other, () => 1)).toBeUndefined();
});
