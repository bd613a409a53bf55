import { randomBytes } from 'node:crypto';
import type { HostNode } from '../../support/lan.js';

export function environment(more: Readonly<Record<string, string>> = {}): Record<string, string> {
  return {
    CLUSTER_NAME: 'hosts',
    CLUSTER_SECRET: randomBytes(16).toString('hex'),
    CLUSTER_SIZE: '3',
    CLUSTER_DISCOVERY_INTERVAL_MS: '1000',
    ...more,
  };
}

export async function green(nodes: readonly HostNode[], since: number): Promise<void> {
  await Promise.all(
    nodes.map((node) =>
      node.hears(
        'that all is green',
        since,
        ({ type, state }) => type === 'stateChanged' && state === 'green',
      ),
    ),
  );
}
