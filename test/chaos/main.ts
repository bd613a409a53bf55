/**
 * npm run chaos: real processes in network namespaces, random faults, clients, and checks of the recorded
 * history.
 */
import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { OptionError, readOptions, USAGE, type Options } from './command-line.js';
import { ENGINE_HOST } from './deploys/platform.js';
import { missingForNamespaces, Network } from './lab/network.js';
import { runInNamespace, list } from './run-in-namespace.js';

const HOSTS_MAX = 6;
/** Environment variable that marks the process in the namespace of the clients. */
const INSIDE = 'CHAOS_INSIDE';

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
/** Exit code of a shell for an interrupted process. */
const INTERRUPTED = 130;

// An interrupt also runs the cleanup on exit.
if (process.env[INSIDE] !== undefined)
  for (const signal of SIGNALS) process.on(signal, () => process.exit(INTERRUPTED));
process.exitCode = await main();

async function main(): Promise<number> {
  const id = process.env[INSIDE];
  try {
    const options = readOptions();
    return await (id === undefined
      ? outside(options)
      : runInNamespace(Network.attach(id, hostsFor(options)), options));
  } catch (error) {
    if (!(error instanceof OptionError)) throw error;
    console.error(`${error.message}\n${USAGE}`);
    return 2;
  }
}

function hostsFor({ deploys }: Options): number {
  return deploys === undefined ? HOSTS_MAX : ENGINE_HOST;
}

/** Creates the network, runs the rest in it, and always removes it. */
async function outside(options: Options): Promise<number> {
  if (options.help) {
    console.log(USAGE);
    return 0;
  }
  if (options.list) return list();
  const missing = missingForNamespaces();
  if (missing !== undefined) {
    console.error(`This needs root, iproute2 and nftables: ${missing}`);
    return 2;
  }
  if (options.disk && (options.scenario ?? options.deploys ?? options.mutant))
    throw new OptionError('--disk works only with random faults');
  const name = `ncc${process.pid.toString(36)}`;
  const network = Network.create(name, hostsFor(options));
  process.once('exit', () => network.remove());
  const child = spawn(
    'ip',
    [
      'netns',
      'exec',
      network.control,
      process.execPath,
      fileURLToPath(import.meta.url),
      ...process.argv.slice(2),
    ],
    { stdio: 'inherit', env: { ...process.env, [INSIDE]: name } },
  );
  for (const signal of SIGNALS) process.on(signal, () => child.kill(signal));
  return new Promise((resolve) => child.once('exit', (code) => resolve(code ?? 1)));
}
