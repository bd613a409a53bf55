/** The server of a cluster on one URL. It runs in the namespace of the clients, which each host reaches over its second connection. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { pipeline } from 'node:stream';
import type { Network } from './network.js';

interface Launcher {
  startEngine(name: string): Promise<{ readonly url: string; readonly child: ChildProcess }>;
}

export interface ChaosEngine {
  /** The variables of the node on this host. */
  readonly env: (host: number) => Record<string, string>;
  close(): void;
}

/** The path starts in `dist`. */
const LAUNCHER = new URL('../../../../../scripts/engines.ts', import.meta.url).href;

export async function startEngine(name: string, network: Network): Promise<ChaosEngine> {
  const { url, child } = await ((await import(LAUNCHER)) as Launcher).startEngine(name);
  const { host, port } = new URL(url);
  // The server trusts only its loopback address.
  const proxy = createServer({ noDelay: true }, (near) => {
    pipeline(near, connect({ host: '127.0.0.1', port: Number(port), noDelay: true }), near, () => undefined);
  });
  await once(proxy.listen(0, '0.0.0.0'), 'listening');
  const { port: open } = proxy.address() as AddressInfo;
  return {
    env: (number) => ({ CLUSTER_ENGINE: url.replace(host, `${network.clientsFor(number)}:${open}`) }),
    close() {
      proxy.close();
      child.kill('SIGQUIT');
    },
  };
}
