/** The write must end within its deadline, which it misses on shared cores. */
import { randomUUID } from 'node:crypto';
import { entryStore } from '@nest-cluster/postgres/internal';
import { PostgresServer, urlOf } from '../../system/engines/postgres-server.js';
import { replace } from '../../system/engines/replace.js';
import { Scope } from '../../system/engines/nodes.js';

const scope = Scope.ofEachTest();

it('PostgreSQL keeps an entry that exceeds the largest value', async () => {
  const { port } = scope.own(await PostgresServer.start());
  const engine = await entryStore({ access: urlOf(port), schema: 'public' }, randomUUID());
  scope.own({ close: async () => engine.close?.() });
  const bytes = Buffer.alloc(20_000_000, 'ÿ\0');
  await replace(engine, 'large', bytes);
  expect(bytes.equals((await engine.read('large', AbortSignal.timeout(30_000)))?.bytes ?? Buffer.of())).toBe(
    true,
  );
});
