/** `npm start` in a fresh checkout: starts quickly, leaves nothing behind, and explains errors. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { installedProgram } from '../integration/engines/server-process.js';
import { freePorts } from '../support/free-port.js';
import { linesOf } from '../support/lines.js';
import { until, withRoom } from '../support/until.js';

const START = join(__dirname, '../../scripts/start.ts');

interface Started {
  readonly process: ChildProcess;
  readonly lines: readonly string[];
  readonly closed: Promise<unknown>;
}

function start(...args: string[]): Started {
  return runNode(START, ...args);
}

function runNode(...args: string[]): Started {
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'pipe'] });
  return { process: child, lines: linesOf(child), closed: once(child, 'close') };
}

function listen(port: number): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.once('error', reject);
    server.listen(port, () => resolve(server));
  });
}

/** Resolves with the exit code after all output was read. */
async function ended({ process: child, closed }: Started): Promise<number | null> {
  await closed;
  return child.exitCode;
}

/** A failure shows what the nodes have printed. */
function awaitGreen({ lines }: Started, nodes: number) {
  return until('it reports that all are green', () => {
    expect(lines.join('\n')).toContain(`${nodes} nodes are green`);
    return true;
  });
}

it('runs three green nodes with one leader within 10 s, and Ctrl-C ends all of them (timed)', async () => {
  const port = await freePorts(3);
  const since = Date.now();
  const started = start('--port', String(port));
  try {
    await awaitGreen(started, 3);
    expect(Date.now() - since).toBeLessThan(withRoom(10_000));
    await until('it prints the address of the page', () =>
      started.lines.some((line) => line.startsWith(`http://localhost:${port}/cluster/ui?token=`)),
    );
    started.process.kill('SIGINT');
    expect(await ended(started)).toBe(0);
    for (const offset of [0, 1, 2]) (await listen(port + offset)).close();
  } finally {
    started.process.kill('SIGKILL');
  }
});

it('shuts its nodes down without a signal, and with --once as soon as they are green', async () => {
  const started = start('--once', '--nodes', '1', '--port', String(await freePorts(1)));
  expect(await ended(started)).toBe(0);
  expect(started.lines.join('\n')).toMatch(/nodes are green[^]*no longer leads[^]*ended with code 0/);
});

it('counts on within 15 s after Ctrl-C with --disk (R3) (timed)', async () => {
  const port = await freePorts(3);
  const count = async (): Promise<unknown> => {
    const since = Date.now();
    const started = start('--disk', '--port', String(port));
    try {
      await awaitGreen(started, 3);
      expect(Date.now() - since).toBeLessThan(withRoom(15_000));
      return await (await fetch(`http://127.0.0.1:${port}/demo/counters/a`, { method: 'POST' })).json();
    } finally {
      started.process.kill('SIGINT');
      await ended(started);
    }
  };
  try {
    expect([await count(), await count()]).toEqual([{ value: 1 }, { value: 2 }]);
  } finally {
    rmSync(join(__dirname, `../../.demo-data/${port}-3`), { recursive: true, force: true });
  }
});

const withRedis =
  installedProgram('redis-server') !== undefined || process.env['CI'] === 'true' ? it : it.skip;
// The nodes of a new Redis wait for one lease before they elect a leader.
withRedis('starts a server for --engine, and is green within 15 s (needs redis-server) (timed)', async () => {
  const since = Date.now();
  const started = start('--engine', 'redis', '--port', String(await freePorts(3)));
  try {
    await awaitGreen(started, 3);
    expect(Date.now() - since).toBeLessThan(withRoom(15_000));
    expect(started.lines.join('\n')).toMatch(/talks only to redis/);
    expect(started.lines.join('\n')).not.toMatch(/has no effect/);
    started.process.kill('SIGINT');
    expect(await ended(started)).toBe(0);
  } finally {
    started.process.kill('SIGKILL');
  }
});

withRedis('gives its engine no port of a node (needs redis-server)', async () => {
  const port = await freePorts(1);
  const drawPortFirst = `import crypto from 'node:crypto';
    import { syncBuiltinESMExports } from 'node:module';
    const [draws, { randomInt }] = [[${port}], crypto];
    crypto.randomInt = (...range) => draws.pop() ?? randomInt(...range);
    syncBuiltinESMExports();`;
  const preload = `--import=data:text/javascript,${encodeURIComponent(drawPortFirst)}`;
  const started = runNode(preload, START, '--engine=redis', '--once', '--nodes=1', `--port=${port}`);
  expect(await ended(started)).toBe(0);
  expect(started.lines.join('\n')).toContain('1 nodes are green');
});

it('reports a port that is in use, and starts nothing', async () => {
  const port = await freePorts(3);
  const holder = await listen(port + 1);
  const started = start('--port', String(port));
  try {
    expect(await ended(started)).toBe(1);
    expect(started.lines.join('\n')).toMatch(new RegExp(`Port ${port + 1} is in use`));
    (await listen(port)).close();
  } finally {
    holder.close();
    started.process.kill('SIGKILL');
  }
});

it('ends its nodes when it is killed itself', async () => {
  const port = await freePorts(2);
  const started = start('--nodes', '2', '--port', String(port));
  await awaitGreen(started, 2);
  started.process.kill('SIGKILL');
  await until('both ports are free', async () => {
    for (const offset of [0, 1]) (await listen(port + offset)).close();
    return true;
  });
});

it.each([['--nodes', '0'], ['--port', 'x'], ['--what'], ['--disk', '--engine=redis']])(
  'explains %s %s',
  async (...args) => {
    const started = start(...args.filter(Boolean));
    expect(await ended(started)).toBe(1);
    expect(started.lines.join('\n')).toMatch(/npm start -- \[--nodes/);
  },
);
