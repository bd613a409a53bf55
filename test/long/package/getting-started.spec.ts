/** The steps of `docs/start/getting-started.md`, in a shell, with the packages of this repository. */
import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Scope } from '../../system/engines/nodes.js';
import { PostgresServer, urlOf } from '../../system/engines/postgres-server.js';
import { freePort, freePorts } from '../../support/free-port.js';
import { linesOf } from '../../support/lines.js';
import { createRepository } from '../../support/installed-application.js';
import { until } from '../../support/until.js';

const MINUTES = 60_000;
const scope = Scope.ofEachTest();
const page = readFileSync(join(__dirname, '../../../docs/start/getting-started.md'), 'utf8');
const blocks = Array.from(page.matchAll(/^```(?:sh|ts)\n([^]*?)^```$/gm), ([, code = '']) => code);

let workshop: string;
beforeAll(() => (workshop = mkdtempSync(join(tmpdir(), 'nest-cluster-start-'))));
afterAll(() => rmSync(workshop, { recursive: true, force: true }));

it(
  'leads to three nodes that go on when one is killed, and when all have stopped',
  async () => {
    const [create = '', module = '', start = '', use = '', fail = '', ...onEngine] = blocks;
    const [connect = '', count = '', restart = '', stop = ''] = onEngine;
    const server = scope.own(await PostgresServer.start());
    const repository = createRepository(join(workshop, 'repository'));
    const port = await freePorts(3);
    const here = (commands: string) =>
      commands
        // Once the page installs from npm, the packages must still be those of this checkout.
        .replace('npm install @nest-cluster/management', `npm install --allow-git=root ${repository}`)
        .replace('core --strategy', 'core --skip-install --strategy')
        .replace('git+<url of this repository>', repository)
        .replace(/postgres:\/\/\S+/, urlOf(server.port))
        .replace(/\b300([123])\b/g, (_, node: string) => `${port + Number(node) - 1}`);
    const env = { ...process.env, NO_COLOR: '1', CLUSTER_GOSSIP_PORT: `${await freePort()}` };
    const shell = spawn('bash', ['-m'], {
      cwd: workshop,
      env: { ...env, npm_config_yes: 'true' },
    });
    const gone = new Promise((resolve) => shell.once('close', resolve));
    const log = linesOf(shell);
    // Otherwise the programs read the next commands.
    const enter = (commands: string) => shell.stdin.write(`{\n${here(commands)}} </dev/null\n`);
    let from = 0;
    const seen = (text: string) => log.slice(from).filter((line) => line.includes(text)).length;
    const startNodes = async (commands: string): Promise<void> => {
      from = log.length;
      enter(commands);
      await until('all nodes listen', () => seen('Nest application successfully started') === 3, 2 * MINUTES);
      await until('all nodes are green', () => seen('the cluster is green') >= 3);
    };
    try {
      enter(`${create}echo created\n`);
      await until('the application is created', () => log.at(-1) === 'created', 5 * MINUTES);
      writeFileSync(join(workshop, 'shop/src/visits.module.ts'), module);
      await startNodes(start);
      await until('a node leads', () => seen('this node leads') === 1);
      enter(use);
      await until('the nodes count together', () => seen('"visits":2') === 1);
      await until('a node is ready', () => seen('"status":"ok"') === 1);
      await until('the leader runs the job', () => seen('2 visits so far') > 0);
      enter(fail);
      await until('another node counts on', () => seen('"visits":3') === 1);
      const next = async () => (await fetch(`http://localhost:${port}/visits`)).text();
      await until('the new process counts on', async () => (await next()).includes('"visits":4'));
      await startNodes(connect);
      enter(`${count}echo\n`);
      await until('the count begins in the database', () => seen('"visits":1') === 1);
      await startNodes(restart);
      enter(`${stop}wait\necho; echo stopped\n`);
      await until('the count has survived', () => seen('"visits":2') === 1);
      await until('all nodes have ended', () => log.includes('stopped'));
    } finally {
      shell.stdin.end('kill $(jobs -p)\nwait\n');
      await gone;
    }
  },
  10 * MINUTES,
);
