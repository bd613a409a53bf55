// Floods and fills three small nodes until they refuse, and measures how calls grow with the store.
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { benchFloods } from './floods.mjs';
import { clusterEnv, inSync, Processes, until } from '../processes.mjs';

const NODE = fileURLToPath(new URL('node.mjs', import.meta.url));
const HEAP_MB = 256;
/** For each node. The cache and the throttler never refuse, and get more than they can keep. */
const FILLS = [
  { kind: 'strings', count: 5_000, lanes: 4 },
  { kind: 'small objects', count: 1e7, lanes: 256 },
  { kind: 'cache entries', count: 2_000, lanes: 4 },
  { kind: 'conditional entries', count: 1e7, lanes: 64 },
  { kind: 'throttled clients', count: 60_000, lanes: 64 },
];

export async function benchLimits(options, row) {
  const { quick, only } = options;
  await benchFloods(options, row);
  for (const fill of FILLS.filter(({ kind }) => only.test(kind)))
    await Processes.using((processes) => benchFill(processes, fill, row));
  const calls = await Processes.using(async (processes) =>
    (await processes.start(NODE, clusterEnv(1))).ask('calls'),
  );
  const show = ({ ms, turnMs }) => `${Math.round(ms)} ms, turn ${Math.round(turnMs)} ms`;
  const count = quick ? 10_000 : 100_000;
  if (only.test('ten keys by their prefix')) await benchPrefix(count, row);
  for (const call of calls.filter((name) => only.test(name))) {
    const [small, large] = [await measure(call, count), await measure(call, 10 * count)];
    row(`${call}, 10 x keys`, {
      figure: show(large),
      baseline: show(small),
      ratio: large.ms / small.ms,
      atMost: 15,
    });
  }
}

async function benchPrefix(count, row) {
  const list = (size) => withKeys(size, (node) => node.ask('listTen'));
  const [small, large] = [await list(count), await list(10 * count)];
  const show = ({ micros, entryBytes, writeMicros }) =>
    `${micros.toFixed(0)} µs; entry ${entryBytes.toFixed(0)} B, write ${writeMicros.toFixed(1)} µs`;
  row('ten keys by their prefix, 10 x keys', {
    figure: show(large),
    baseline: show(small),
    ratio: large.micros / small.micros,
    atMost: 2,
  });
}

function measure(call, count) {
  return withKeys(count, (node) => node.ask('bulk', call));
}

function withKeys(count, act) {
  return Processes.using(async (processes) => {
    const node = await processes.start(NODE, { ...clusterEnv(1), CLUSTER_STORE_BYTES_MAX: '1Gi' });
    await inSync([node]);
    await node.ask('fill', { kind: 'keys', count, lanes: 64 });
    return act(node);
  });
}

/** Fails if a node dies, if locks or jobs stop, or if a restarted node does not get all entries. */
async function benchFill(processes, fill, row) {
  const start = (name) => processes.start(NODE, { CLUSTER_NODE_NAME: name }, HEAP_MB);
  const nodes = await Promise.all(['a', 'b', 'c'].map(start));
  const all = (act, argument) => Promise.all(nodes.map((node) => node.ask(act, argument)));
  const ticks = async () => (await all('state')).reduce((sum, state) => sum + state.ticks, 0);
  await inSync(nodes);
  await all('lock');
  const refusals = new Set((await all('fill', fill)).flat());
  // The cache checks its limits once more after the last write.
  await sleep(2_500);
  await inSync(nodes);
  const states = await all('state');
  const [{ size, bytes, warnings }] = states;
  const heap = Math.max(...(await all('heapAfterReads')));
  await all('lock');
  await all('resetTurn');
  nodes[2].child.kill('SIGKILL');
  await once(nodes[2].child, 'exit');
  nodes[2] = await start('c');
  await until(async () => (await all('state')).every((state) => state.ready && state.size === size));
  await all('lock');
  const before = await ticks();
  await until(async () => (await ticks()) > before + 1);
  const turns = (await all('state')).map(({ turnMs }) => Math.round(turnMs));
  const everywhere = warnings.filter(
    (code) => /FULL|LIMIT/.test(code) && states.every((state) => state.warnings.includes(code)),
  );
  const mib = (figure) => `${Math.round(figure / 2 ** 20)} MiB`;
  row(`heap of ${HEAP_MB} MB: ${fill.kind}`, {
    figure: `${size} keys, ${mib(bytes)}`,
    baseline: `heap ${mib(heap)}`,
  });
  row('  refusal; warnings on all nodes', { figure: `${[...refusals].join()}; ${everywhere.join()}` });
  row('  longest turns while the third restarts', { figure: `${turns.join(', ')} ms` });
}
