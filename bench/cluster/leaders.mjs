// Measures whether a busy machine costs a cluster its leader.
import { spawn } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { Processes } from '../processes.mjs';
import { Group } from './group.mjs';
import { hasLeader, ours, sees } from './ours.mjs';

const LEASES_MS = [1_500, 2_000];
const BUSY_PER_CORE = 8;

/** Both clusters run at the same time, beside processes that never wait. */
export function underLoad(seconds, row) {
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
