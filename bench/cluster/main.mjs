// Measures how membership scales, and how it bears a blocked event loop and a busy machine. Linux only.
import { setTimeout as pause } from 'node:timers/promises';
import { median, ms } from '../figures.mjs';
import { membershipPeers } from '../peers/index.mjs';
import { ratioOf } from '../turns.mjs';
import { Group } from './group.mjs';
import { underLoad } from './leaders.mjs';
import { ours, sees } from './ours.mjs';

/** @param row prints one line: what, figure, baseline, ratio, what it should be */
export async function benchCluster({ quick, peers: withPeers }, row) {
  if (process.platform !== 'linux') return row('only measured on Linux', { figure: '' });
  const systems = [{ title: 'nest-cluster', commands: ours }, ...(withPeers ? await membershipPeers() : [])];
  for (const size of quick ? [3, 5] : [3, 5, 10])
    for (const { title, commands } of systems)
      await membership(title, size, await commands(size), quick, row);
  await underLoad(quick ? 10 : 45, row);
  await starts(quick, row);
}

function membership(title, size, commandOf, quick, row) {
  return Group.using(commandOf, size, async (group) => {
    row(`${title}: ${size} processes start and meet`, { figure: ms(await group.until(sees(size))) });
    const isNode = commandOf(0).program === process.execPath;
    // V8 collects the garbage of the start within this time.
    await pause(isNode ? 30_000 : 5_000);
    const { cpuMs, bytes } = await group.idle(quick ? 5_000 : 10_000);
    row('  idle, per node and second', { figure: `${cpuMs.toFixed(1)} ms CPU, ${Math.round(bytes)} bytes` });
    if (isNode && size === 3) await blocked(group, row);
    // The part `recovery` has these times for three nodes, also of other systems.
    if (size > 3 && title === 'nest-cluster') await detection(group, size, quick, row);
  });
}

async function blocked(group, row) {
  const before = group.reports('members');
  group.first.child.kill('SIGUSR2');
  await group.until(() => group.first.blocked === 'over');
  row('  event loop blocked for 10 s', { figure: `${group.reports('members') - before} false reports` });
}

async function detection(group, size, quick, row) {
  const last = ({ index }) => index === size - 1;
  for (const [signal, rounds] of [
    ['SIGKILL', quick ? 3 : 5],
    ['SIGSTOP', 3],
  ]) {
    const times = [];
    while (times.length < rounds && !times.includes(Infinity)) {
      times.push(await group.end(last, signal, sees(size - 1)).catch(() => Infinity));
      group.start(size - 1);
      await group.until(sees(size));
    }
    const isKnown = !times.includes(Infinity);
    row(`  ${signal} until all others know`, { figure: isKnown ? ms(median(times)) : 'not within 30 s' });
  }
}

/** The same application with and without the cluster, in turns. */
async function starts(quick, row) {
  const systems = [{ BENCH_BARE: '1' }, {}].map((env) => ({
    times: [],
    memory: [],
    commandOf: ours(1, env),
  }));
  for (let round = 0; round < (quick ? 5 : 15); round++)
    for (const { times, memory, commandOf } of systems)
      await Group.using(commandOf, 1, async (group) => {
        times.push(await group.until(({ started }) => started !== undefined));
        memory.push(Number(group.first.started));
      });
  const [baseline, figure] = systems.map(({ times, memory }) => `${ms(median(times))}, ${median(memory)} MB`);
  row('start of an application', {
    figure,
    baseline,
    ...ratioOf(systems[1].times, systems[0].times),
    atMost: 1.3,
  });
}
