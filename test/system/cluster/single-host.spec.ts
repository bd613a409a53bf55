/** A plain `ClusterModule.forRoot()` in real processes: on a laptop, in production, and as a script beside a server. */
import { fork, type ChildProcess } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { on, once } from 'node:events';
import { join } from 'node:path';
import { freePort } from '../../support/free-port.js';
import { linesOf } from '../../support/lines.js';
import { until } from '../../support/until.js';

interface Process {
  readonly call: (name: string, ...args: unknown[]) => Promise<unknown>;
  readonly kill: () => Promise<unknown>;
  readonly child: ChildProcess;
}

const PROGRAM = 'laptop-node.mjs';
const started: Process[] = [];
let shared: Record<string, string>;

beforeEach(async () => {
  shared = { CLUSTER_NAME: randomUUID(), CLUSTER_GOSSIP_PORT: String(await freePort()) };
});
afterEach(() => Promise.all(started.splice(0).map(({ kill }) => kill())));

function start(env: Record<string, string> = {}): Process {
  const child = fork(join(__dirname, '../../programs', PROGRAM), {
    silent: true,
    env: { ...shared, ...env },
  });
  const log = linesOf(child);
  const ended = once(child, 'exit');
  const answers = on(child, 'message', { close: ['close'] });
  const call = async (...message: unknown[]): Promise<unknown> => {
    child.send(message, () => undefined);
    const { value } = await answers.next();
    const [{ result, error }] = (value ?? [{ error: 'ended' }]) as [{ result?: unknown; error?: string }];
    if (error !== undefined) throw new Error([error, ...log].join('\n'));
    return result;
  };
  const kill = (): Promise<unknown> => {
    child.kill('SIGKILL');
    return ended;
  };
  started.push({ call, kill, child });
  return { call, kill, child };
}

async function seated(...all: readonly Process[]): Promise<void> {
  for (const { call } of all)
    await until('all are voters', async () => (await call('voters')) === all.length);
}

it('one process writes and locks right after its start, after a breakpoint, and after a crash', async () => {
  const first = start();
  await first.call('set', 'a', 1);
  expect(await first.call('lock')).toBeGreaterThan(0);
  expect(await first.call('leadAfterBreakpoint', 3_000)).toBe('ran');
  await first.kill();
  expect(await start().call('count')).toBe(1);
});

it('the last of three processes continues, but not while another one is only paused (V8)', async () => {
  const [a, b, c] = [start(), start(), start()];
  await seated(a, b, c);
  const token = await a.call('lock');
  expect([await a.call('count'), await b.call('count'), await c.call('count')]).toEqual([1, 2, 3]);

  b.child.kill('SIGSTOP');
  await a.kill();
  await until('the majority is lost', async () =>
    String(await c.call('warnings')).includes('CLUSTER_MAJORITY_LOST'),
  );
  await expect(c.call('count')).rejects.toThrow(/^CLUSTER_NO_LEADER/);

  await b.kill();
  await seated(c);
  expect(await c.call('count')).toBe(4);
  expect(await c.call('lock')).toBeGreaterThan(Number(token));
});

it.each(['leader', 'follower'])(
  'a call waits for the recovery after the %s of two is killed',
  async (victim) => {
    const [a, b] = [start(), start()];
    await seated(a, b);
    await a.call('count');
    const [killed, survivor] = (await a.call('leads')) === (victim === 'leader') ? [a, b] : [b, a];
    await killed.kill();
    expect(await survivor.call('count')).toBe(2);
  },
);

it('in production, warns and refuses locks, unless the host is the only one', async () => {
  const replica = start({ DYNO: 'web.1' });
  expect(await replica.call('warnings')).toContain('CLUSTER_ISOLATED');
  await expect(replica.call('lock')).rejects.toThrow(/^CLUSTER_NO_GUARANTEE/);
  await replica.kill();

  const only = start({ NODE_ENV: 'production', CLUSTER_SINGLE_HOST: 'true' });
  expect(await only.call('lock')).toBeGreaterThan(0);
  expect(await only.call('warnings')).not.toContain('CLUSTER_ISOLATED');
});

it("a client runs with the server's name and ports in its variables", async () => {
  const env = {
    CLUSTER_HOSTS: '127.0.0.1',
    CLUSTER_NODE_NAME: 'server',
    CLUSTER_PORT: String(await freePort()),
    CLUSTER_DATA_PORT: String(await freePort()),
  };
  const server = start(env);
  await server.call('count');
  await expect(start(env).call('count')).rejects.toThrow('needs CLUSTER_ROLE=client');

  const script = start({ ...env, CLUSTER_ROLE: 'client' });
  expect([await script.call('get', 'count'), await script.call('count')]).toEqual([1, 2]);
  await script.call('set', 'seeded', true);
  expect(await script.call('lock')).toBeGreaterThan(0);
  expect(await script.call('warnings')).toEqual([]);
  await script.call('publishAndClose', 'done');
  await script.kill();
  expect([await server.call('get', 'seeded'), await server.call('heard')]).toEqual([true, ['done']]);
});
