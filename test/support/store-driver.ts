/** Controls a process with `store-node.mjs`. The caller must end it. */
import { fork } from 'node:child_process';
import { join } from 'node:path';
import { ProcessDriver } from './process-driver.js';
import { programAt } from './program-at.js';
import { until } from './until.js';

export const STORE_NODE = programAt(join(__dirname, '../programs/store-node.mjs'));

export interface StoreState {
  readonly self: string;
  readonly incarnation: string;
  readonly state: 'green' | 'yellow' | 'red';
  readonly ready: boolean;
  readonly size: number;
  readonly replicas: { readonly all: number; readonly inSync: number };
  readonly conflicts: number;
}

export interface StoreContent {
  readonly size: number;
  readonly hash: string;
}

export class StoreDriver extends ProcessDriver {
  static start(name: string, env: Readonly<Record<string, string>>): StoreDriver {
    const child = fork(STORE_NODE, [], {
      silent: true,
      env: { PATH: process.env['PATH'] ?? '', CLUSTER_NODE_NAME: name, ...env },
    });
    return new StoreDriver(child);
  }

  state(): Promise<StoreState> {
    return this.ask('state');
  }

  content(): Promise<StoreContent> {
    return this.ask('content');
  }
}

/** Resolves once all are green and have the store. */
export async function green(nodes: readonly StoreDriver[]): Promise<void> {
  await until('all are green and have the store', async () => {
    const states = await Promise.all(nodes.map((node) => node.state()));
    return states.every(({ state, ready }) => state === 'green' && ready);
  });
}

/** Resolves with the content of the stores once all are equal. */
export async function sameContent(nodes: readonly StoreDriver[]): Promise<StoreContent> {
  return until('all hold the same entries', async () => {
    const [first, ...rest] = await Promise.all(nodes.map((node) => node.content()));
    return rest.every(({ hash }) => hash === first?.hash) && first;
  });
}
