/** A Redis server for the lease, on a host of its own in a test network. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { linesOf } from './lines.js';
import { until } from './until.js';

export interface LeaseHost {
  /** What the nodes need to use it. */
  readonly env: Readonly<Record<string, string>>;
  close(): Promise<void>;
}

export async function startLeaseHost(namespace: string, address: string): Promise<LeaseHost> {
  const settings = ['--bind', address, '--protected-mode', 'no', '--save', ''];
  const server = spawn('ip', ['netns', 'exec', namespace, 'redis-server', ...settings]);
  const [log, ended] = [linesOf(server), once(server, 'close')];
  await until(
    'Redis has started',
    () => server.exitCode !== null || log.some((line) => line.includes('Ready to accept')),
  );
  if (server.exitCode !== null) throw new Error(`redis-server has ended:\n${log.join('\n')}`);
  return {
    env: {
      CLUSTER_LEADERSHIP: 'redis',
      CLUSTER_REDIS_URL: `redis://${address}`,
      CLUSTER_REDIS_LEASE_MS: '3000',
    },
    async close() {
      server.kill('SIGKILL');
      await ended;
    },
  };
}
