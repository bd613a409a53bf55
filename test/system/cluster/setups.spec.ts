/** The three configurations of "Choose a setup", and the commands of two runbooks, with real processes. */
import { exec } from 'node:child_process';
import { randomBytes, randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseEnv, promisify } from 'node:util';
import { readBlocks } from '../../docs/pages.js';
import { PostgresServer, urlOf } from '../engines/postgres-server.js';
import { DemoNode } from '../../support/demo-node.js';
import { DnsServer } from '../../support/dns-server.js';
import { freePort } from '../../support/free-port.js';
import { until } from '../../support/until.js';

type Variables = Readonly<Record<string, string>>;

const TIMEOUT_MS = 240_000;
const TOKEN = { CLUSTER_MANAGEMENT_TOKEN: randomUUID() };
const running: DemoNode[] = [];
let folder: string;

const killAll = (): Promise<unknown> => Promise.all(running.splice(0).map((node) => node.end('SIGKILL')));

beforeEach(() => (folder = mkdtempSync(join(tmpdir(), 'setups-'))));
afterEach(async () => {
  await killAll();
  rmSync(folder, { recursive: true, force: true });
});

/** Returns the first code block after a heading. */
function readBlock(page: string, heading: string): string {
  const [code] = readBlocks(page, heading);
  if (code === undefined) throw new Error(`${page} has no code under "${heading}"`);
  return code;
}

/** `own` replaces the placeholders, so it may name only variables that the page has. */
function readSetup(heading: string, own: Variables): Variables {
  const printed = parseEnv(readBlock('start/choose-a-setup', heading)) as Variables;
  expect(Object.keys(printed)).toEqual(expect.arrayContaining(Object.keys(own)));
  return { ...printed, ...own };
}

function startNode(host: number, variables: Variables): DemoNode {
  const node = DemoNode.start(`shop@host-${host}`, { ...TOKEN, ...variables });
  running.push(node);
  return node;
}

async function awaitGreen(): Promise<void> {
  for (const node of running) {
    await node.listening();
    await until(`${node.name} is green, and sees all nodes`, async () => {
      const { state, nodes } = await node.status();
      return state === 'green' && nodes.filter(({ status }) => status === 'up').length === running.length;
    });
    expect(node.log.filter((line) => /has no effect|has no secret/.test(line))).toEqual([]);
  }
}

async function bookSeat(node: DemoNode, seat: number): Promise<number> {
  const { status } = await node.fetch(`/demo/seats/${seat}?user=${randomUUID()}`, { method: 'POST' });
  return status;
}

async function runStep(node: DemoNode, page: string, ...headings: string[]): Promise<string> {
  const command = headings
    .map((heading) => readBlock(page, heading))
    .join('')
    .replaceAll('localhost:3000', node.address(''));
  const env = { PATH: process.env['PATH'], ...TOKEN };
  const { stdout } = await promisify(exec)(command, { cwd: folder, env });
  return stdout;
}

it(
  'development needs no settings, and a backup restores what its stop has lost',
  async () => {
    // These two only keep the test away from the other clusters of this machine.
    const apart = { CLUSTER_NAME: randomUUID(), CLUSTER_GOSSIP_PORT: String(await freePort()) };
    const [one, two] = [startNode(1, apart), startNode(2, apart)];
    await awaitGreen();
    expect([await bookSeat(one, 12), await bookSeat(two, 12)]).toEqual([201, 409]);
    await runStep(one, 'runbooks/restore', 'Make a backup');
    await killAll();

    const empty = startNode(3, apart);
    await awaitGreen();
    await runStep(empty, 'runbooks/restore', '1. Save the current state');
    expect(await runStep(empty, 'runbooks/restore', '2. Make a dry run')).toContain('seat:12');
    await runStep(empty, 'runbooks/restore', '2. Make a dry run', '3. Import');
    expect(await bookSeat(empty, 12)).toBe(409);
  },
  TIMEOUT_MS,
);

it(
  'three nodes with disks survive a crash of all, and recover from a lost majority',
  async () => {
    const dns = await DnsServer.start('internal.');
    const secret = randomBytes(32).toString('hex');
    const addressOf = (host: number): string => `127.0.59.${host}`;
    const listHosts = (...hosts: number[]): Promise<void> =>
      dns.publish(...hosts.map((host) => `shop A ${addressOf(host)}`));
    const startOnHost = (host: number): DemoNode =>
      startNode(host, {
        ...readSetup('A fixed number of nodes with disks', {
          CLUSTER_SECRET: secret,
          CLUSTER_STORE_DIRECTORY: join(folder, `host-${host}`),
        }),
        // A platform would provide these two.
        CLUSTER_BIND: addressOf(host),
        CLUSTER_DNS_SERVERS: dns.address,
      });
    try {
      await listHosts(1, 2, 3);
      const [first] = [startOnHost(1), startOnHost(2), startOnHost(3)];
      await awaitGreen();
      expect(await bookSeat(first, 12)).toBe(201);
      await killAll();

      const [survivor, ...lost] = [startOnHost(1), startOnHost(2), startOnHost(3)];
      await awaitGreen();
      expect(await bookSeat(survivor, 12)).toBe(409);

      await Promise.all(lost.map((node) => node.end('SIGKILL')));
      await until('the survivor is red', async () => (await survivor.status()).state === 'red');
      await runStep(survivor, 'runbooks/lost-majority', '1. Save the data');
      await listHosts(1, 4);
      const replacement = await startOnHost(4).listening();
      await until('the replacement has joined, and names the missing nodes', () =>
        replacement.log.some((line) => line.includes('CLUSTER_MAJORITY_LOST')),
      );
      await runStep(survivor, 'runbooks/lost-majority', '4. Declare the missing nodes dead');
      await until('the replacement can write', async () => (await bookSeat(replacement, 13)) < 500);
      expect(await bookSeat(replacement, 12)).toBe(409);
      await runStep(survivor, 'runbooks/lost-majority', 'Check');
      expect(await runStep(survivor, 'runbooks/lost-majority', 'Check what was lost')).toContain(
        'votersLost',
      );
    } finally {
      await dns.close();
    }
  },
  TIMEOUT_MS,
);

it(
  'nodes on an engine scale to none and back',
  async () => {
    const server = await PostgresServer.start();
    try {
      const variables = readSetup('Any number of nodes on an engine', { CLUSTER_ENGINE: urlOf(server.port) });
      const [one, two] = [startNode(1, variables), startNode(2, variables)];
      await awaitGreen();
      expect([await bookSeat(one, 12), await bookSeat(two, 12)]).toEqual([201, 409]);
      await until('the log says so', () => one.log.some((line) => line.includes('the cluster is green')));
      await Promise.all(running.splice(0).map((node) => node.end('SIGTERM')));

      const next = startNode(3, variables);
      await awaitGreen();
      expect(await bookSeat(next, 12)).toBe(409);
    } finally {
      await killAll();
      await server.close();
    }
  },
  TIMEOUT_MS,
);
