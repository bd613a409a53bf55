/**
 * The notifications of `listenUrl`. A pooler in session mode looks like any other, so only a notification can tell them apart. It
 * must arrive while the session is idle, because a pooler in transaction mode also delivers those that arrive during a statement.
 */
import { randomBytes } from 'node:crypto';
import { BACKGROUND_RUNTIME, pause, untilAborted } from '@nest-cluster/core/engine';
import type { Channel } from '../client/channel.js';
import type { Database } from '../client/database.js';

/** Longest wait for a notification whose commit the server has confirmed, in milliseconds. */
const DELIVERY_MS = 3_000;

/** No subscription begins until the channel has delivered one notification of this database. */
export function provenChannel(channel: Channel, database: Database): Channel {
  let proof: Promise<void> | undefined;
  return {
    isPooled: async () => false,
    async listen(name, heard, signal) {
      proof ??= proveDelivery(channel, database).catch((error: unknown) => {
        proof = undefined;
        throw error;
      });
      await untilAborted(proof, signal);
      await channel.listen(name, heard, signal);
    },
  };
}

async function proveDelivery(channel: Channel, database: Database): Promise<void> {
  const name = `nest_cluster_${randomBytes(16).toString('hex')}`;
  const ending = new AbortController();
  const sendAndWait = async (): Promise<never> => {
    await database.query(`select pg_notify($1::text, 'proof')::text`, [name]);
    await pause(DELIVERY_MS, ending.signal, BACKGROUND_RUNTIME);
    throw new Error(
      'listenUrl (CLUSTER_POSTGRES_LISTEN_URL) delivers no notifications: set it to the same database on the server itself, or on a pooler in session mode',
    );
  };
  await new Promise<void>((resolve, reject) => {
    const heard = (payload: string): void => (payload === '' ? void sendAndWait().catch(reject) : resolve());
    channel.listen(name, heard, ending.signal).catch(reject);
  }).finally(() => ending.abort());
}
