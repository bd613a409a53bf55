/** Nest has no hook between the creation of the providers and the moment at which `main.ts` gets the application. */
import type { InstanceWrapper } from './late-providers.js';

/** `@mikro-orm/nestjs` provides an ORM under its class, or under the name of its context with this ending. */
const ORM_NAME = /MikroORM$/u;

/**
 * Call it while Nest creates the providers. Each promise resolves when one MikroORM exists or has failed. Nest waits for the same, so this
 * delays no start.
 */
export function listPendingOrms(wrappers: readonly InstanceWrapper[]): Promise<unknown>[] {
  return wrappers.flatMap(({ name, settlementSignal }) =>
    typeof name === 'string' && ORM_NAME.test(name) && settlementSignal ? [settlementSignal.asPromise()] : [],
  );
}
