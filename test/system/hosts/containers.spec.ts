/** L16: without `NODE_ENV`, the main process of a container is refused, and one that a developer starts there is not. */
import { execFile, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { join } from 'node:path';
import { promisify } from 'node:util';

const START = `${process.execPath} ${join(__dirname, '../../programs/container-node.mjs')}`;
const CONTAINER = ['--net', '--pid', '--fork', '--kill-child'];
const WITH_LOOPBACK = ['sh', '-c', 'ip link set lo up && exec "$@"', '-'];
const REFUSED = /^\d\d? CLUSTER_OPTIONS_INVALID: .*without NODE_ENV.*NODE_ENV=development.*CLUSTER_ENGINE=/s;
/** The id is low, so it alone does not tell this process from a main one. */
const STARTED = /^\d\d? started/;
/** Uses up the first ids, as a migration does. */
const PREPARE = 'for each in $(seq 120); do /bin/true; done';

async function run(program: string, args: readonly string[], env = {}, input = ''): Promise<string> {
  const running = promisify(execFile)(program, args, {
    env: { PATH: process.env['PATH'], CLUSTER_NAME: randomUUID(), ...env },
  });
  running.child.stdin?.end(input);
  return (await running).stdout;
}

describe.each([
  ['its own /proc', [...CONTAINER, '--mount-proc']],
  ['the /proc of the host', CONTAINER],
])('in a container with %s', (_, flags) => {
  const runInside = (command: readonly string[], env = {}, input = ''): Promise<string> =>
    run('unshare', [...flags, ...WITH_LOOPBACK, ...command], env, input);

  it.each([
    ['process 1', ['sh', '-c', `exec ${START}`]],
    ['the child of a shell', ['sh', '-c', `${START}; true`]],
    ['a child in a new session', ['sh', '-c', `setsid --wait ${START}; true`]],
  ])('%s is refused', async (_what, command) => {
    expect(await runInside(command)).toMatch(REFUSED);
  });

  it('a process that an entry script starts late is refused', async () => {
    expect(await runInside(['sh', '-c', `${PREPARE}; ${START}; true`])).toMatch(
      /^\d{3} CLUSTER_OPTIONS_INVALID: .*without NODE_ENV/,
    );
  });

  it('a late process starts if it comes from a prompt, or from another program such as an editor', async () => {
    const editor = [process.execPath, '-e', 'child_process.execSync(process.argv[1], { stdio: "inherit" })'];
    expect(await runInside(['sh'], {}, `${PREPARE}\n${START}\n`)).toMatch(/^\d{3} started/);
    expect(await runInside([...editor, `${PREPARE}; ${START}`])).toMatch(/^\d{3} started/);
  });

  it.each([{ NODE_ENV: 'development' }, { CLUSTER_SINGLE_HOST: 'true' }])(
    'the main process starts with %j',
    async (env) => {
      expect(await runInside(['sh', '-c', `exec ${START}`], env)).toMatch(STARTED);
    },
  );

  it('a process from a prompt starts', async () => {
    expect(await runInside(['sh'], {}, `${START} &\nwait\n`)).toMatch(STARTED);
  });

  it.each([
    ['enters from outside', `${START}; true`],
    ['is left behind by a command from outside', `${START} &`],
  ])('a process starts that %s', async (_what, script) => {
    const container = spawn('unshare', [...flags, ...WITH_LOOPBACK, 'sh', '-c', 'echo; exec sleep 600']);
    try {
      await once(container.stdout, 'data');
      const [pid, net, mount] = ['pid_for_children', 'net', 'mnt'].map(
        (name) => `/proc/${container.pid}/ns/${name}`,
      );
      const entry = [`--pid=${pid}`, `--net=${net}`, `--mount=${mount}`, 'setsid', '--wait'];
      expect(await run('nsenter', [...entry, 'sh', '-c', script])).toMatch(STARTED);
    } finally {
      container.kill('SIGKILL');
    }
  });
});
