/** How fast the nodes on an engine notice the end of a process, and what they must not conclude from it (G5, G6, G10 to G12). */
import { WILL_MS } from '@nest-cluster/protocol';
import type { EngineFleet } from './engine-fleet.js';
import type { EngineProcess } from './engine-process.js';

/** Time for a few requests and the random delay of a candidate, in milliseconds. */
const AT_ONCE_MS = 400;

function findLeader({ running }: EngineFleet): EngineProcess | undefined {
  return running.find(({ election }) => election.leads);
}

function isSeen({ running }: EngineFleet, process: EngineProcess): boolean {
  return running.some((other) => other !== process && other.seen.has(process.id));
}

/** The successor of a single process takes its name. */
async function exitLeader(fleet: EngineFleet): Promise<EngineProcess> {
  const leader = findLeader(fleet) ?? fleet.stage.pick(fleet.running);
  fleet.exit(leader);
  fleet.start(fleet.running.length === 0 ? leader.name : undefined);
  await fleet.stage.sleep(2 * AT_ONCE_MS);
  return leader;
}

async function lastWill(fleet: EngineFleet): Promise<void> {
  const { stage } = fleet;
  const first = await exitLeader(fleet);
  if (isSeen(fleet, first) || !findLeader(fleet))
    stage.violate('G10', `the will of ${first.name} has no effect`);
  const second = await exitLeader(fleet);
  if (isSeen(fleet, second)) stage.violate('G10', `${second.name} is up after its will`);
  await stage.sleep(2_000);
  if (findLeader(fleet)) stage.violate('G10', 'the second will of a minute hands the lead over');
  await stage.sleep(WILL_MS);
}

/** The will arrives when another node has waited for the lease, and leads. */
async function lateWill(fleet: EngineFleet): Promise<void> {
  const { stage } = fleet;
  const leader = findLeader(fleet) ?? stage.pick(fleet.running);
  const delayMs = stage.between(0, 12_000);
  fleet.fault = (_request, line) => (line === leader.connection ? { delayMs } : undefined);
  fleet.exit(leader, delayMs + 100);
  fleet.start(stage.pick([undefined, leader.name]));
  await stage.sleep(delayMs + WILL_MS + 100);
}

/** To the others, a node whose connections were closed on the side of the engine looks like a killed one. */
async function earlyReport(fleet: EngineFleet): Promise<void> {
  const { stage } = fleet;
  const victim = findLeader(fleet) ?? stage.pick(fleet.running);
  const isKilled = stage.random() < 0.5;
  victim.isExcused = true;
  victim.connection.isReachable = false;
  if (isKilled) fleet.kill(victim);
  await stage.sleep(3_000);
  if (isSeen(fleet, victim)) stage.violate('G5', `${victim.name} is up 3 s after its connections closed`);
  await stage.sleep(4_500);
  for (const { name, claims, node, id } of fleet.running)
    if (id !== victim.id && !(claims.has(victim.id) && node.isReportedEarly(victim.id)))
      stage.violate('G11', `${name} frees what ${victim.name} has, although its session lasts`);
  if (isKilled) fleet.start();
  else victim.connection.isReachable = true;
}

async function block(fleet: EngineFleet): Promise<void> {
  const { stage } = fleet;
  const process = stage.pick(fleet.running);
  const isFrozen = stage.random() < 0.5;
  process.isExcused = isFrozen;
  process.host.clock.pause();
  await stage.sleep(isFrozen ? 10_000 + AT_ONCE_MS : 7_000);
  if (isFrozen && isSeen(fleet, process)) stage.violate('G5', `${process.name} is up after its session`);
  process.host.resume();
}

/** An operator deletes what shows that the cluster runs, and a node starts while the leader is blocked or cut off. */
async function deletedLease(fleet: EngineFleet): Promise<void> {
  const { stage } = fleet;
  const running = [...fleet.running];
  const isCutOff = stage.random() < 0.5;
  for (const process of running) {
    process.isExcused = true;
    if (isCutOff) process.connection.isReachable = false;
    else process.host.clock.pause();
  }
  stage.engine.deleteAll('leases');
  if (!isCutOff) stage.engine.deleteAll('sessions');
  const added = fleet.start();
  await stage.sleep(3_000);
  for (const { connection, host } of running) {
    connection.isReachable = true;
    host.resume();
  }
  await fleet.stop(added);
}

/** Call it when the first nodes have started on an engine that has never lost anything. */
export async function checkFirstLeader(fleet: EngineFleet): Promise<void> {
  await fleet.stage.sleep(2 * AT_ONCE_MS);
  if (!findLeader(fleet)) fleet.stage.violate('G12', 'a new cluster waits for a leader that never existed');
}

export const RECOVERY_SCENARIOS = { lastWill, lateWill, earlyReport, block, deletedLease };
