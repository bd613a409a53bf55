import { StoreValue } from '../../codecs/store-value.js';
import { EngineWrite } from './engine-write.js';
import { encodeRecord } from '../../codecs/entry-record.js';

const bytesOf = (node: string, value: string) =>
  encodeRecord({ value: StoreValue.of(value, 100), node, expiresAt: 0 } as never, true);

it.each([
  { whose: 'another node counts as the later one', writer: 'b', revision: 3 },
  { whose: 'this node is an earlier one, and is replaced', writer: 'a', revision: 4 },
])('a write that arrives meanwhile from $whose', async ({ writer, revision }) => {
  const answers = [2, 3].map((current) => ({ type: 'conflict', revision: current }));
  const engine = {
    write: async () => answers.shift() ?? { type: 'written', revision: 4 },
    read: async () => ({ key: 'k', bytes: bytesOf(writer, 'other'), revision: 3 }),
  };
  const context = { self: { name: 'a' }, mirror: { get: () => ({ revision: 1 }), revision: 4 } };
  const write = new EngineWrite({ key: 'k', bytes: bytesOf('a', 'own'), expected: undefined });
  const result = await write.send(engine as never, context as never, new AbortController().signal);
  expect(result).toEqual({ type: 'written', revision });
});
