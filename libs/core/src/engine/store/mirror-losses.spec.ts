import { StoreValue } from '../../codecs/store-value.js';
import { NODE_RUNTIME } from '../../support/runtime.js';
import type { StoreEngine, StoreEngineEntry } from '../../backend/store-engine.js';
import { encodeRecord, entryOf } from '../../codecs/entry-record.js';
import { findLosses } from './mirror-losses.js';
import { Mirror } from './mirror.js';
import { ReservedEntries } from './reserved-entries.js';
import { Witness } from './witness.js';

const { signal } = new AbortController();
const entry = (key: string, revision: number, value = 1): StoreEngineEntry => ({
  key,
  revision,
  bytes: encodeRecord({ value: StoreValue.of(value, 100), node: 'a', expiresAt: 0 }, true),
});

/** A node has seen the entry `old`, its witness, and the entries `new` and `last`. Its engine forgets all deletions. */
async function createCopy() {
  const reserved = new ReservedEntries();
  const written: StoreEngineEntry[] = [];
  const engine: StoreEngine = {
    list: async () => 0,
    follow: async () => undefined,
    read: async () => undefined,
    findUntraced: async (keys) => keys,
    write: async ({ key, bytes }) => {
      written.push({ key, bytes: bytes ?? Buffer.of(), revision: 2 });
      return { type: 'written', revision: 2 };
    },
  };
  const witness = new Witness(engine, reserved, NODE_RUNTIME);
  const mirror = new Mirror('a', 'etcd', jest.fn(), jest.fn());
  witness.noteList();
  await witness.renew(signal);
  const [own] = written as [StoreEngineEntry];
  reserved.change(own);
  for (const each of [entry('old', 1), entry('new', 3), entry('last', 4)]) mirror.change(each, 0);
  return { engine, own, written, copy: { mirror, reserved, witness, complete: { revision: 4 } } };
}

it.each<[string, Partial<StoreEngineEntry> | undefined, StoreEngineEntry[], [number, boolean][]]>([
  ['the last entry', {}, [entry('last', 4)], []],
  ['only the witness', {}, [], [[2, false]]],
  ['a later witness of this node', { revision: 9 }, [], [[2, false]]],
  ['a witness of another node in its place', { revision: 9, bytes: Buffer.of(1) }, [], [[3, false]]],
  ['an earlier witness', { revision: 1 }, [entry('old', 1)], [[2, true]]],
  ['no witness', undefined, [], [[3, true]]],
  ['another value with the last revision', {}, [entry('last', 4, 2)], [[2, true]]],
])('judges missing entries if the engine has %s (S13)', async (_, witnessChange, entries, expected) => {
  const { engine, own, copy } = await createCopy();
  const listed = {
    entries: new Map(entries.map((each) => [each.key, entryOf(each)])),
    reserved: new Map(witnessChange ? [[own.key, { ...own, ...witnessChange }]] : []),
  };
  const losses = await findLosses(engine, copy, listed, NODE_RUNTIME, signal);
  expect(losses.map(({ keys, isCertain }) => [keys, isCertain])).toEqual(expected);
});

it('writes the witness again only after a write of another entry', async () => {
  const { own, written, copy } = await createCopy();
  for (const change of [own, { key: '', bytes: null, revision: 5 }, entry('new', 6)]) {
    copy.witness.noteChange(change);
    await copy.witness.renew(signal);
  }
  expect(written.map(({ key }) => key)).toEqual([own.key, own.key]);
});
