// Installs and starts other systems for comparisons. Packages go to a temporary folder, which later runs reuse.
import { spawn, spawnSync } from 'node:child_process';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createRequire } from 'node:module';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SERVER_ENV } from '../../scripts/engines.ts';
import { freePort } from '../../scripts/free-port.ts';
import { until } from '../processes.mjs';

export const FOLDER = join(tmpdir(), 'nest-cluster-bench-peers');

export const fromPeers = (name) => createRequire(join(FOLDER, 'package.json'))(name);

/** Installs the versions of the lock file beside this one. Returns false if that fails. */
export function installPackages() {
  const lock = readFileSync(new URL('package-lock.json', import.meta.url), 'utf8');
  const mark = join(FOLDER, 'node_modules/installed-lock.json');
  if (existsSync(mark) && readFileSync(mark, 'utf8') === lock) return true;
  mkdirSync(FOLDER, { recursive: true });
  for (const name of ['package.json', 'package-lock.json'])
    copyFileSync(new URL(name, import.meta.url), join(FOLDER, name));
  const args = ['ci', '--prefix', FOLDER, '--ignore-scripts', '--no-audit', '--no-fund'];
  const { status } = spawnSync('npm', args, { stdio: ['ignore', 'ignore', 'inherit'] });
  if (status === 0) writeFileSync(mark, lock);
  else console.log('not installed: the packages of bench/peers/package.json');
  return status === 0;
}

export function isOnPath(...programs) {
  const folders = SERVER_ENV.PATH.split(':');
  const missing = programs.filter((program) => !folders.some((folder) => existsSync(join(folder, program))));
  if (missing.length > 0) console.log(`not measured: ${missing.join(' and ')} not on the PATH`);
  return missing.length === 0;
}

/** Starts a server that the benchmark ends. */
export function start(owned, program, args) {
  const child = spawn(program, args, { stdio: 'ignore', cwd: FOLDER, env: SERVER_ENV });
  owned.push(child);
  return child;
}

let memory;

/** A folder in memory, because a disk would decide the result. */
export function memoryFolder() {
  if (memory === undefined) {
    memory = mkdtempSync(join(existsSync('/dev/shm') ? '/dev/shm' : tmpdir(), 'nest-cluster-bench-'));
    process.once('exit', () => rmSync(memory, { recursive: true, force: true }));
  }
  return mkdtempSync(join(memory, 'data-'));
}

export const listens = (port) => until(() => accepts(port));

function accepts(port) {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1');
    socket.once('connect', () => resolve(true)).once('error', () => resolve(false));
    socket.once('connect', () => socket.destroy());
  });
}

export const freePorts = (count) => Promise.all(Array.from({ length: count }, () => freePort()));
