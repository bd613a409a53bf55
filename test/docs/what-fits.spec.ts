/** The table "What fits": each kind of data is written until it is refused or evicted. */
import { promisify } from 'node:util';
import { ClusterKeyv } from '@nest-cluster/cache';
import type { ClusterStore } from '@nest-cluster/core';
import { SCHEDULES_MAX } from '@nest-cluster/protocol';
import { ClusterSessions } from '@nest-cluster/session';
import { ClusterTestingModule, MemoryEngine } from '@nest-cluster/testing';
import { readPages } from './pages.js';

const MIB = 2 ** 20;
/** In a container, Node limits its heap to half of the memory, and the default budget is a quarter of that. */
const BUDGETS = [512, 2_048].map((mebibytes) => (mebibytes * MIB) / 8);
/** A limit that follows the budget is tried with this part of it. */
const SCALE = 1 / 200;
const LANES = 20;
const page = readPages('start/choose-a-setup');

let cluster: ClusterTestingModule;

afterEach(async () => {
  jest.restoreAllMocks();
  await cluster?.close();
});

/** The numbers for the two containers in the row of this data and backend. */
function readRow(data: string, backend: string): number[] {
  const [, small, large] =
    new RegExp(`^\\| ${data} +\\| ${backend} +\\| ([^|]+)\\| ([^|]+)\\|`, 'm').exec(page) ?? [];
  return [small, large?.includes('the same') ? small : large].map((cell) =>
    Number.parseInt(cell?.replace(',', '') ?? '', 10),
  );
}

async function startStore(backend: 'mesh' | 'engine', bytesMax: number): Promise<ClusterStore> {
  cluster = await ClusterTestingModule.start({
    backend,
    nodes: ['a'],
    time: 'virtual',
    options: { store: { bytesMax: Math.floor(bytesMax) } },
    module: (node) => ({ imports: [node] }),
  });
  return cluster.node('a').store;
}

/** Returns the number of writes that succeed before one fails with this error. */
async function countWrites(write: (id: string) => Promise<unknown>, refusal: RegExp): Promise<number> {
  for (let count = 0; ; count += LANES) {
    const writes = Array.from({ length: LANES }, (_, at) => write(String(count + at).padStart(16, '0')));
    const results = await cluster.finish(Promise.allSettled(writes));
    const refused = results.filter((result) => result.status === 'rejected');
    for (const { reason } of refused) expect(String(reason)).toMatch(refusal);
    if (refused.length > 0) return count + LANES - refused.length;
  }
}

function countSessions(sessions: ClusterSessions): Promise<number> {
  const session = { cookie: { originalMaxAge: 86_400_000 }, cart: 'x'.repeat(950) };
  const save = promisify(sessions.set.bind(sessions));
  return countWrites((id) => save(id.padStart(32, '0'), session), /no room for a new session/);
}

/** The table rounds down, by less than a fifth. */
function judgeFigure(documented: number | undefined, found: number): string {
  const isRight = documented !== undefined && documented <= found && documented > 0.8 * found;
  return isRight ? 'right' : `the table says ${documented}, but ${found} fit`;
}

describe.each(BUDGETS.map((budget, column) => ({ budget, column })))(
  'with $budget bytes',
  ({ budget, column }) => {
    it.each(['mesh', 'engine'] as const)('entries fit on the backend "%s"', async (backend) => {
      const store = await startStore(backend, budget * SCALE);
      const count = await countWrites((id) => store.set(id, 'x'.repeat(100)), /the store takes \d+ of the/);
      expect(judgeFigure(readRow('entries of 100 bytes', 'all')[column], count / SCALE)).toBe('right');
    });

    it.each(['mesh', 'engine'] as const)('cached values fit on the backend "%s"', async (backend) => {
      const store = await startStore(backend, budget * SCALE);
      const cache = new ClusterKeyv(store);
      for (let count = 0; store.size === count; count++)
        await cluster.finish(cache.set(String(count).padStart(16, '0'), 'x'.repeat(1_000)));
      expect(judgeFigure(readRow('cached values of 1 kB', 'all')[column], store.size / SCALE)).toBe('right');
    });

    it('sessions fit in the store of an engine that has no records', async () => {
      const connect = Reflect.get(MemoryEngine.prototype, 'connect');
      jest.spyOn(MemoryEngine.prototype, 'connect').mockImplementation(function (this: MemoryEngine, name) {
        return Object.assign(connect.call(this, name), { records: undefined });
      });
      const count = await countSessions(new ClusterSessions(await startStore('engine', budget * SCALE)));
      expect(judgeFigure(readRow('sessions of 1 kB', 'NATS, etcd')[column], count / SCALE)).toBe('right');
    });
  },
);

it('sessions fit in the records of an engine', async () => {
  const store = await startStore('engine', 4 * MIB);
  const count = await countSessions(new ClusterSessions(store, { bytesMax: (1_024 * MIB * SCALE) / 10 }));
  for (const documented of readRow('sessions of 1 kB', 'PostgreSQL, Redis'))
    expect(judgeFigure(documented, (10 * count) / SCALE)).toBe('right');
});

it('sessions fit in the conditional entries of a mesh, whose limit does not grow with the budget', async () => {
  const count = await countSessions(new ClusterSessions(await startStore('mesh', Math.max(...BUDGETS))));
  for (const documented of readRow('sessions of 1 kB', 'mesh'))
    expect(judgeFigure(documented, count)).toBe('right');
});

it('names the limit of schedules without the index', () => {
  expect(readRow('other schedules', 'all')).toEqual([SCHEDULES_MAX, SCHEDULES_MAX]);
});
