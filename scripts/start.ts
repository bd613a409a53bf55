// Runs a cluster of demo processes on this machine until Ctrl-C: npm start -- --nodes 5 --port 4000 --engine redis
import { fork, type ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { createServer, type Server } from 'node:net';
import { createInterface } from 'node:readline';
import { parseArgs } from 'node:util';
import { fileURLToPath } from 'node:url';
import { ENGINE_NAMES, startEngine } from './engines.ts';

interface Options {
  readonly nodes: number;
  readonly port: number;
  readonly engine?: string;
  readonly disk?: boolean;
  readonly once?: boolean;
}

interface Status {
  readonly state: string;
  readonly leader?: { readonly node: string };
}

const GRACE_MS = 10_000;
const PROBE_MS = 200;
const ANSWER_MS = 5_000;
const SCREEN_LINES = 20;
const main = fileURLToPath(new URL('../apps/demo/dist/main.js', import.meta.url));

const { nodes: count, port: firstPort, engine, disk, once } = readOptions();
// Another port or size is another cluster.
const data = fileURLToPath(new URL(`../.demo-data/${firstPort}-${count}`, import.meta.url));
const ports = Array.from({ length: count }, (_, index) => firstPort + index);
const colours = [36, 33, 35, 32, 34, 31];
const children = new Map<number, ChildProcess>();
let stopping = false;
/** The address of the dashboard, once the nodes are green. A terminal keeps it below the log. */
let footer = '';
let linesSinceFooter = 0;

// The ports are held until the nodes start, so that the engine gets none of them.
const holders = await holdPorts();
if (disk) console.log(`The nodes keep their data in ${data}. Delete it to start empty.`);
const token = process.env.CLUSTER_MANAGEMENT_TOKEN ?? randomBytes(16).toString('hex');
// A unique secret and name per run, so several demos on one network stay separate.
const mesh = {
  CLUSTER_STRATEGY: 'gossip',
  CLUSTER_SECRET: randomBytes(32).toString('hex'),
  CLUSTER_BIND: '127.0.0.1',
  CLUSTER_GOSSIP_INTERFACE: '127.0.0.1',
  CLUSTER_SIZE: String(count),
  ...(disk && { CLUSTER_STORE_DIRECTORY: data }),
};
const server = engine === undefined ? undefined : await startEngine(engine).catch(refuseEngine);
if (server) console.log(`The nodes talk only to their engine: CLUSTER_ENGINE=${server.url}`);
const shared = {
  CLUSTER_NAME: `demo-${firstPort}`,
  CLUSTER_MANAGEMENT_TOKEN: token,
  DEMO_CHAOS: '1',
  ...(server ? { CLUSTER_ENGINE: server.url } : mesh),
};
await Promise.all(holders.map((holder) => new Promise((resolve) => holder.close(resolve))));
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => stop(0));
ports.forEach(startNode);
await announceGreen();
if (once && !stopping) stop(0);

function readOptions(): Options {
  const fail = (message: string): never => {
    console.error(
      `${message}\nUse: npm start -- [--nodes 1..20] [--port 1..65535] [--disk | --engine ${ENGINE_NAMES.join('|')}] [--once]`,
    );
    process.exit(1);
  };
  try {
    const text = { type: 'string' } as const;
    const { values } = parseArgs({
      options: {
        nodes: text,
        port: text,
        engine: text,
        disk: { type: 'boolean' },
        once: { type: 'boolean' },
      },
    });
    const [nodes, port] = [Number(values.nodes ?? 3), Number(values.port ?? 3000)];
    if (!(Number.isInteger(nodes) && nodes >= 1 && nodes <= 20))
      fail('--nodes must be a number from 1 to 20.');
    if (!(Number.isInteger(port) && port >= 1 && port + nodes <= 65_536))
      fail('--port is too high for the number of nodes.');
    const { engine, disk } = values;
    if (disk && engine !== undefined)
      fail('--disk and --engine exclude each other: an engine keeps the data itself.');
    if (engine !== undefined && !ENGINE_NAMES.includes(engine))
      fail(`--engine must be one of ${ENGINE_NAMES.join(', ')}.`);
    return { nodes, port, engine, disk, once: values.once };
  } catch (error) {
    return fail((error as Error).message);
  }
}

function refuseEngine(error: Error): never {
  console.error(`${error.message}\nNothing was started.`);
  process.exit(1);
}

async function holdPorts(): Promise<Server[]> {
  const held: Server[] = [];
  for (const port of ports) {
    const error = await new Promise<NodeJS.ErrnoException | undefined>((resolve) => {
      const holder = createServer((socket) => socket.destroy());
      holder.once('error', resolve);
      held.push(holder.listen(port, () => resolve(undefined)));
    });
    if (!error) continue;
    const why = error.code === 'EADDRINUSE' ? 'is in use' : `cannot be used (${error.code})`;
    console.error(`Port ${port} ${why}: choose others with npm start -- --port N. Nothing was started.`);
    process.exit(1);
  }
  return held;
}

function startNode(port: number, index: number): void {
  const name = `node-${index + 1}`;
  // In its own process group: Ctrl-C only reaches this process, which then stops each node once.
  const child = fork(main, [], {
    detached: true,
    windowsHide: true,
    silent: true,
    execArgv: ['--enable-source-maps'],
    env: { ...process.env, ...shared, PORT: String(port), CLUSTER_NODE_NAME: `${name}@localhost` },
  });
  children.set(port, child);
  for (const stream of [child.stdout!, child.stderr!]) {
    createInterface({ input: stream }).on('line', (line) => print(index, name, line));
  }
  child.once('exit', (code, signal) => {
    children.delete(port);
    print(index, name, signal ? `ended by ${signal}` : `ended with code ${code}`);
    // The demo continues if a node is killed, but not if one cannot start.
    if (code && !stopping) stop(1);
    if (children.size === 0) process.exit();
  });
}

function print(index: number, name: string, line: string): void {
  if (line.trim() === '') return;
  const colour = colours[index % colours.length];
  if (process.stdout.isTTY) {
    eraseFooter();
    process.stdout.write(`\x1b[${colour}m${name}\x1b[0m  ${line}\n${footer}`);
    return;
  }
  console.log(`${name}  ${line}`);
  if (footer !== '' && ++linesSinceFooter % SCREEN_LINES === 0) console.log(footer);
}

function eraseFooter(): void {
  const { stdout } = process;
  if (!stdout.isTTY || footer === '') return;
  stdout.moveCursor(0, -Math.floor((footer.length - 1) / (stdout.columns || Infinity)));
  stdout.cursorTo(0);
  stdout.clearScreenDown();
}

async function announceGreen(): Promise<void> {
  while (!stopping) {
    const all = await Promise.all(ports.map(status));
    const leaders = new Set(all.map((one) => one?.leader?.node));
    if (all.every((one) => one?.state === 'green') && leaders.size === 1 && !leaders.has(undefined)) {
      footer = `http://localhost:${firstPort}/cluster/ui?token=${token}`;
      console.log(`\n${count} nodes are green; ${[...leaders][0]} leads. Ctrl-C stops them. The dashboard:`);
      process.stdout.write(process.stdout.isTTY ? footer : `${footer}\n`);
      return;
    }
    await new Promise((resolve) => setTimeout(resolve, PROBE_MS));
  }
}

async function status(port: number): Promise<Status | undefined> {
  try {
    const signal = AbortSignal.timeout(ANSWER_MS);
    return (await (await fetch(`http://127.0.0.1:${port}/demo/status`, { signal })).json()) as Status;
  } catch {
    return undefined;
  }
}

function stop(code: number): void {
  if (stopping) {
    for (const child of children.values()) child.kill('SIGKILL');
    return;
  }
  stopping = true;
  process.exitCode = code;
  eraseFooter();
  footer = '';
  // A node shuts down when its channel closes. On Windows, any signal would kill it at once.
  for (const child of children.values()) if (child.connected) child.disconnect();
  setTimeout(() => stop(code), GRACE_MS).unref();
}
