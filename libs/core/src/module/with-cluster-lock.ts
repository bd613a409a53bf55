/** Work under a lock in `main.ts`, before the hooks of the application (N17). */
import type { INestApplicationContext } from '@nestjs/common';
import type { WithDurations } from '../support/duration-options.js';
import { ClusterLocks } from '../locks/cluster-locks.js';
import { requestOf, type LockOptions } from '../locks/lock-options.js';
import type { Lock } from '../locks/lock.js';
import { ClusterRuntime } from './cluster-runtime.js';

/** The other replicas may be starting, or migrating. */
const WAIT_MS = 600_000;

/**
 * Runs the function under a lock of the cluster, and resolves with its result. Call it between `NestFactory.create()` and `app.listen()`
 * to migrate a database before any `onModuleInit`. The node joins for it, but calls no handler of the application until the bootstrap hooks
 * begin. `waitMs` is 10 minutes by default, and includes the wait for the other nodes. If the call fails, the node leaves, so that the
 * process can end.
 *
 * @example
 * ```ts
 * const app = await NestFactory.create(AppModule);
 * await withClusterLock(app, 'migrations', () => app.get(Database).runMigrations());
 * await app.listen(3000);
 * ```
 */
export async function withClusterLock<Result>(
  app: INestApplicationContext,
  key: string,
  work: (lock: Lock) => Promise<Result> | Result,
  options: WithDurations<LockOptions> = {},
): Promise<Result> {
  const { waitMs, signal } = requestOf(key, { ...options, waitMs: options.waitMs ?? WAIT_MS });
  const locks = app.get(ClusterLocks, { strict: false });
  return app
    .get(ClusterRuntime, { strict: false })
    .runEarly({ ms: waitMs, signal }, (leftMs) => locks.run(key, work, { ...options, waitMs: leftMs }));
}
