// Measures how long a cluster has no leader, and whether a busy machine costs it its leader.
import { spawn } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { median, ms } from '../figures.mjs';
import { failOverEtcd } from '../peers/etcd.mjs';
import { Processes } from '../processes.mjs';
import { Group } from './group.mjs';
import { nameOf, ours, sees } from './ours.mjs';

const hasLeader = ({ leader }) => leader !== undefined && leader !== 'none';
const LEASES_MS = [1_500, 2_000];
const BUSY_PER_CORE = 8;

export async function measureLeaders({ quick, peers: withPeers }, row) {
  const rounds = quick ? 3 : 7;
  const show = (times) => ({
    figure: ms(median(times)),
    baseline: `${ms(Math.min(...times))} to ${ms(Math.max(...times))}`,
  });
  for (const [signal, what] of [
    ['SIGTERM', 'leader shuts down until all know the next'],
    ['SIGKILL', 'leader is killed until all know the next'],
  ]) {
    const times = await failOvers(signal, rounds);
    row(what, show(times));
  }
  const etcd = [];
  while (withPeers && etcd.length < rounds && !etcd.includes(undefined))
    etcd.push(await Processes.using(({ servers }) => failOverEtcd(servers)));
  if (etcd[0] !== undefined) row('  etcd', show(etcd));
  await underLoad(quick ? 10 : 45, row);
}

function failOvers(signal, rounds) {
  return Group.using(ours(3), 3, async (group) => {
    const times = [];
    while (times.length < rounds) {
      await group.until((node) => sees(3)(node) && hasLeader(node));
      // A node does not vote for one lease after its start.
      await pause(3_000);
      const { leader } = group.first;
      const isLeader = ({ index }) => nameOf(index) === leader;
      const { index } = group.find(isLeader);
      times.push(await group.end(isLeader, signal, (node) => hasLeader(node) && node.leader !== leader));
      group.start(index);
    }
    return times;
  });
}

/** Both clusters run at the same time, beside processes that never wait. */
function underLoad(seconds, row) {
  const groups = LEASES_MS.map((lease) => new Group(ours(3, { CLUSTER_LEASE_MS: `${lease}` }), 3));
  return Processes.using(async ({ servers }) => {
    servers.push(...groups);
    for (const group of groups) await group.until((node) => sees(3)(node) && hasLeader(node));
    const before = groups.map((group) => group.reports('leader'));
    const busy = `for (const end = Date.now() + ${seconds * 1_000}; Date.now() < end; );`;
    for (let count = 0; count < BUSY_PER_CORE * availableParallelism(); count++)
      servers.push(spawn(process.execPath, ['-e', busy], { stdio: 'ignore' }));
    await pause(seconds * 1_000);
    for (const [index, group] of groups.entries())
      row(`leader changes under load, lease ${LEASES_MS[index]} ms`, {
        figure: `${group.reports('leader') - before[index]} in ${seconds} s`,
        baseline: `${BUSY_PER_CORE} processes per core`,
      });
  });
}
