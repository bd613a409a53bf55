// Compares the store with its baseline in the same run. Each uses three processes on this machine, with TLS
// and values of 100 bytes.
import { k, median } from '../figures.mjs';
import { inSync, Processes, until } from '../processes.mjs';
import { measureJoins } from './joins.mjs';
import { compareSizes, compareWrites } from './writes.mjs';

const BURST = 400_000;

/** @param row prints one line: name, figure, baseline, ratio, target, and whether the target is met */
export async function benchStore(options, row) {
  const { quick } = options;
  await compareWrites(options, row);
  await compareSizes(options, row);
  await Processes.using(async (processes) => {
    const nodes = await processes.cluster(3);
    await reads(nodes[1], row);
    await subscriber(nodes, quick, row);
    await burst(nodes, row);
    await stopped(nodes, quick, row);
    await nodes[0].ask('clear');
    await churn(nodes, quick, row);
  });
  await measureJoins(options, row);
}

async function reads(node, row) {
  const { map, peek } = await node.ask('reads');
  row('peek, plain object', {
    figure: `${k(peek)}/s`,
    baseline: `${k(map)}/s`,
    ratio: peek / map,
    atLeast: 0.3,
  });
}

async function subscriber([writer, other], quick, row) {
  const ms = quick ? 700 : 2_000;
  const ratios = [];
  let rate = 0;
  for (let round = 0; round < 3; round++) {
    const { perSecond } = await writer.ask('write', { lanes: 64, ms });
    await other.ask('subscribe');
    const begin = performance.now();
    await writer.ask('write', { lanes: 64, ms });
    const seconds = (performance.now() - begin) / 1000;
    rate = (await other.ask('heard')) / seconds;
    ratios.push(rate / perSecond);
    await other.ask('unsubscribe');
  }
  row('delivery to one subscriber, of writes', {
    figure: `${k(rate)}/s`,
    ratio: median(ratios),
    atLeast: 0.8,
  });
  await other.ask('watchStamps');
  await writer.ask('stamps', { count: 5_000 });
  row('from a write to a subscriber, p50', { figure: `${Math.round(await other.ask('delay'))} µs` });
}

async function burst([writer, other], row) {
  await other.ask('heard');
  await other.ask('subscribe');
  const begin = performance.now();
  await writer.ask('burst', { count: BURST });
  const heard = await other.ask('heard');
  const rate = heard / ((performance.now() - begin) / 1_000);
  await other.ask('unsubscribe');
  row(`events of a burst of ${k(BURST)} writes`, {
    figure: `${k(rate)}/s, ${BURST - heard} missed`,
  });
}

async function stopped(nodes, quick, row) {
  const [writer, , third] = nodes;
  third.child.kill('SIGSTOP');
  // The log for the repair of the stopped replica has a limit, which must be reached first.
  const first = await writer.ask('flood', { ms: quick ? 8_000 : 30_000 });
  const rest = await writer.ask('flood', { ms: quick ? 8_000 : 60_000 });
  third.child.kill('SIGCONT');
  row('memory, one replica stopped', {
    figure: `${Math.round(rest.rssMb)} MB after ${k(first.count + rest.count)} writes`,
    baseline: `${Math.round(first.rssMb)} MB after ${k(first.count)}`,
    ratio: rest.rssMb / first.rssMb,
    atMost: 1.3,
  });
  await inSync(nodes);
}

async function churn(nodes, quick, row) {
  const [first, all] = quick ? [50_000, 250_000] : [1_000_000, 10_000_000];
  const settled = () =>
    until(async () =>
      (await Promise.all(nodes.map((node) => node.ask('state')))).every(({ size }) => size === 0),
    );
  const heaps = async () => Math.max(...(await Promise.all(nodes.map((node) => node.ask('heap')))));
  const part = first / 10;
  let from = 0;
  const upTo = async (count) => {
    for (; from < count; from += part) await nodes[(from / part) % 3].ask('churn', { from, count: part });
    await settled();
  };
  await upTo(first);
  const before = await heaps();
  await upTo(all);
  const after = await heaps();
  row(`heap after ${k(all)} keys came and went`, {
    figure: `${after.toFixed(1)} MB`,
    baseline: `${before.toFixed(1)} MB after ${k(first)}`,
    ratio: after / before,
    atMost: 1.1,
  });
}
