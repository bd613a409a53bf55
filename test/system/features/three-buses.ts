/** Gives a spec three processes that exchange messages. */
import { randomBytes } from 'node:crypto';
import { fork } from 'node:child_process';
import { join } from 'node:path';
import { freePort } from '../../support/free-port.js';
import { programAt } from '../../support/program-at.js';
import { green, StoreDriver } from '../../support/store-driver.js';

export interface Ended {
  readonly ends: readonly string[];
  readonly at: number;
}

const BUS_NODE = programAt(join(__dirname, '../../programs/bus-node.mjs'));
export const NAMES = ['a@bus', 'b@bus', 'c@bus'] as const;

export const nodes: StoreDriver[] = [];
let env: Readonly<Record<string, string>>;
/** Ids and tokens of executed requests to the leader. */
export const ran: { readonly id: string; readonly token: number }[] = [];

export function start(name: string): StoreDriver {
  const child = fork(BUS_NODE, [], { silent: true, env: { ...env, CLUSTER_NODE_NAME: name } });
  child.on('message', (message: { readonly ran?: string; readonly token?: number }) => {
    if (message.ran !== undefined) ran.push({ id: message.ran, token: message.token ?? 0 });
  });
  return new StoreDriver(child);
}

export function cast(): [StoreDriver, StoreDriver, StoreDriver] {
  const [a, b, c] = nodes;
  if (a === undefined || b === undefined || c === undefined) throw new Error('three nodes are needed');
  return [a, b, c];
}

beforeAll(async () => {
  env = {
    PATH: process.env['PATH'] ?? '',
    CLUSTER_STRATEGY: 'gossip',
    CLUSTER_SECRET: randomBytes(16).toString('hex'),
    CLUSTER_SIZE: '3',
    CLUSTER_BIND: '127.0.0.1',
    CLUSTER_GOSSIP_INTERFACE: '127.0.0.1',
    CLUSTER_GOSSIP_PORT: String(await freePort()),
  };
  nodes.push(...NAMES.map(start));
  await green(nodes);
});

afterAll(() => Promise.all(nodes.map((node) => node.end())));
