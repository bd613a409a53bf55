import type { ClusterCrons } from '@nest-cluster/core';

export async function retryFailedCharges(crons: ClusterCrons): Promise<void> {
  let after: string | undefined;
  do {
    const page = await crons.listSchedules({ handler: 'charge', failing: true, limit: 100, after });
    for (const { name } of page) await crons.run('charge', name);
    after = page.at(-1)?.id;
  } while (after !== undefined);
}
