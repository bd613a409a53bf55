import type { LeaseServer } from '@nest-cluster/core';
import { until } from '../../support/until.js';

/** Only a test that waits for the end of a lease gets a short one, which a busy machine could fail to renew. */
export const leaseMsFor = ({ waitsForExpiry }: { readonly waitsForExpiry: boolean }): number =>
  waitsForExpiry ? 3_000 : 15_000;

/** Stores a released lease, and closes the connection. Without one, the first candidate waits for the duration of a lease. */
export async function releaseFirstLease(server: LeaseServer): Promise<void> {
  const register = server.register();
  await until('a released lease is stored', async () => {
    const signal = AbortSignal.timeout(10_000);
    const { lease: base, era } = await register.read(signal);
    return (
      (await register.write({ base, era, holder: null, token: 1, durationMs: 1 }, signal)) !== 'conflict'
    );
  });
  await server.close?.();
}
