/** Starts the nodes of one cluster on this machine, each in a process of its own. */
import { fork } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { isAbsolute, join } from 'node:path';
import { freePort } from './free-port.js';
import { programAt, PROGRAMS } from './program-at.js';
import { StoreDriver } from './store-driver.js';

/**
 * @param program file in `test/programs`, or an absolute path
 * @param more further environment variables
 */
export async function forkNodes(
  program: string,
  names: readonly string[],
  more: Readonly<Record<string, string>> = {},
): Promise<readonly StoreDriver[]> {
  const env = {
    PATH: process.env['PATH'],
    CLUSTER_SECRET: randomBytes(16).toString('hex'),
    CLUSTER_SIZE: String(names.length),
    CLUSTER_BIND: '127.0.0.1',
    CLUSTER_GOSSIP_INTERFACE: '127.0.0.1',
    CLUSTER_GOSSIP_PORT: String(await freePort()),
    ...more,
  };
  return names.map((name) => {
    const child = fork(isAbsolute(program) ? program : programAt(join(PROGRAMS, program)), [], {
      silent: true,
      env: { ...env, CLUSTER_NODE_NAME: name },
    });
    return new StoreDriver(child);
  });
}
