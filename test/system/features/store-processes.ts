/** Starts processes with a store, and ends them after each test. */
import { randomBytes } from 'node:crypto';
import { freePort } from '../../support/free-port.js';
import { StoreDriver } from '../../support/store-driver.js';

const running: StoreDriver[] = [];

export async function environment(size: number, settings = {}): Promise<(name: string) => StoreDriver> {
  const env = {
    CLUSTER_STRATEGY: 'gossip',
    CLUSTER_SECRET: randomBytes(16).toString('hex'),
    CLUSTER_SIZE: String(size),
    CLUSTER_BIND: '127.0.0.1',
    CLUSTER_GOSSIP_INTERFACE: '127.0.0.1',
    CLUSTER_GOSSIP_PORT: String(await freePort()),
    ...settings,
  };
  return (name) => {
    const node = StoreDriver.start(name, env);
    running.push(node);
    return node;
  };
}

afterEach(async () => {
  await Promise.all(running.splice(0).map((node) => node.end()));
});
