// Measures what it costs an application to be a node: to form a cluster, to be idle, and to have run leader work. Linux only.
import { execFile, spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { median, ms } from '../figures.mjs';
import { ratioOf } from '../turns.mjs';

const RUN = fileURLToPath(new URL('cost-run.mjs', import.meta.url));
/** Arguments of `unshare`. In a network of its own, only the measured nodes add to the kernel's counters. */
const OWN_NETWORK = ['-rn', 'sh', '-c', 'PATH=$PATH:/usr/sbin ip link set lo up && exec "$@"', 'sh'];

export async function benchClusterCosts(options, row) {
  if (spawnSync('unshare', [...OWN_NETWORK, 'true']).status !== 0)
    return row('only measured on Linux, with `unshare -rn` and `ip`', { figure: '' });
  const compare = (what, [own, ...beside], rest) => row(what, { ...own, beside, ...rest });
  await formation(options, compare);
  await idle(options, compare);
  await awaits(options, compare);
}

async function measure(build, name, amount) {
  const command = [process.execPath, build.program(RUN), name, `${amount}`];
  return JSON.parse((await promisify(execFile)('unshare', [...OWN_NETWORK, ...command])).stdout);
}

async function formation({ builds, quick, write }, compare) {
  const runs = builds.map(() => []);
  for (let round = 0; round < (quick ? 1 : 3); round++)
    for (const [at, build] of builds.entries()) runs[at].push(await measure(build, 'formation', 10));
  for (const { failure } of runs.flat()) if (failure) throw new Error(`10 nodes were ${failure}`);
  const figuresOf = (name) => runs.map((rounds) => rounds.map((run) => run[name]));
  const dials = figuresOf('dialsPerLink')
    .map(median)
    .map((ratio) => ({ figure: ratio.toFixed(2), ratio }));
  compare('10 nodes form: connections per link', dials, { baseline: 'needed: 1', atMost: 1 });
  const times = figuresOf('ms');
  // The page shows only the current build.
  const [own, other] = write ? [times[0]] : times;
  compare(
    '10 nodes form: processor time per node',
    times.map((each) => ({ figure: ms(median(each)), ...(other && ratioOf(each, other)) })),
    other && { baseline: `${builds[1].name}: ${ms(median(other))}` },
  );
  if (quick) return;
  for (const size of [20, 30]) {
    const large = await measure(builds[0], 'formation', size);
    compare(
      `${size} nodes form: processor time per node`,
      [
        large.failure
          ? { figure: large.failure }
          : { figure: `${ms(large.ms)}, ${large.downs} false nodeDown`, ratio: large.ms / median(own) },
      ],
      { baseline: `10 nodes: ${ms(median(own))}`, atMost: 2 },
    );
  }
}

async function idle({ builds, quick }, compare) {
  const seconds = quick ? 10 : 20;
  const [floor, ...costs] = await Promise.all([
    measure(builds[0], 'floor', seconds),
    ...builds.map((build) => measure(build, 'idle', seconds)),
  ]);
  for (const { what, name, show, atMost } of [
    { what: 'processor time', name: 'ms', show: ms, atMost: 4.5 },
    { what: 'traffic', name: 'bytes', show: (bytes) => `${Math.round(bytes)} bytes`, atMost: 1.1 },
  ])
    compare(
      `idle node of 3: ${what} per second`,
      costs.map((cost) => ({ figure: show(cost[name]), ratio: cost[name] / floor[name] })),
      { baseline: `bare lease over TLS: ${show(floor[name])}`, atMost },
    );
}

async function awaits({ builds, quick }, compare) {
  const show = (nanos) => `${Math.round(median(nanos))} ns`;
  const results = [];
  for (const build of builds) results.push(await measure(build, 'awaits', quick ? 7 : 21));
  const cellsOf = (phase) =>
    results.map(({ [phase]: { without, after } }) => ({
      figure: show(after),
      baseline: `no such work: ${show(without)}`,
      ...ratioOf(after, without),
    }));
  compare('an await while leader work runs', cellsOf('working'));
  compare('an await after it and a garbage collection', cellsOf('collected'), { atMost: 1.1 });
  compare('an await while a lock is held', cellsOf('locked'));
  compare('an await after its release and a collection', cellsOf('released'));
}
