import { spawn, spawnSync } from 'node:child_process';
import { copyFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { freePorts, isOnPath, listens, memoryFolder, start } from './install.mjs';

const PROGRAM = fileURLToPath(new URL('mnesia_bench.erl', import.meta.url));

/** The folder of the compiled program, and the port of the port mapper. */
export async function prepareMnesia(owned) {
  if (!isOnPath('erl', 'erlc', 'epmd')) return undefined;
  const folder = memoryFolder();
  copyFileSync(PROGRAM, join(folder, 'mnesia_bench.erl'));
  const test = ['-noshell', '-eval', 'halt(case code:which(mnesia) of non_existing -> 1; _ -> 0 end).'];
  const isThere = spawnSync('erl', test).status === 0;
  if (!isThere || spawnSync('erlc', ['mnesia_bench.erl'], { cwd: folder }).status !== 0)
    return console.log('not measured: Mnesia is not installed (Debian: erlang-mnesia)');
  const [port] = await freePorts(1);
  start(owned, 'epmd', ['-port', `${port}`, '-address', '127.0.0.1']);
  await listens(port);
  return `${folder} ${port}`;
}

/** Starts three nodes. They end with this process. Resolves with a function that generates load on the first one. */
export async function openMnesia(prepared, act) {
  const [cwd, ERL_EPMD_PORT] = prepared.split(' ');
  const host = hostname().split('.')[0];
  const [first, ...others] = ['one', 'two', 'three'].map((name) => `${name}${process.pid}@${host}`);
  const run = (name, call, ...stdio) =>
    spawn('erl', ['-noshell', '-sname', name, '-setcookie', `${process.pid}`, '-eval', call], {
      cwd,
      env: { ...process.env, ERL_EPMD_PORT },
      stdio: [...stdio, 'inherit'],
    });
  const atoms = (names) => names.map((name) => `'${name}'`).join();
  // They end when their standard input closes.
  for (const name of others) run(name, `mnesia_bench:follower('${first}').`, 'pipe', 'ignore');
  const writer = run(first, `mnesia_bench:writer([${atoms(others)}]).`, 'pipe', 'pipe');
  const lines = createInterface(writer.stdout)[Symbol.asyncIterator]();
  const ready = await lines.next();
  if (ready.value !== 'ready') throw new Error(`Mnesia did not start: ${ready.value}`);
  return async ({ lanes, ms, bytes = 100 }) => {
    writer.stdin.write(`${act} ${lanes} ${ms} ${bytes}\n`);
    const { value } = await lines.next();
    const [perSecond, p50, p99] = value.split(' ').map(Number);
    return { perSecond, p50, p99 };
  };
}
