// How soon three nodes with default settings form a cluster, report a failed node and replace their leader, and what they cost while idle.
import { setTimeout as pause } from 'node:timers/promises';
import { startEngine } from '../../scripts/engines.ts';
import { canMeasure } from '../costs/systems.mjs';
import { median, micros, ms } from '../figures.mjs';
import { etcdCommands } from '../peers/etcd.mjs';
import { membershipPeers } from '../peers/index.mjs';
import { isOnPath } from '../peers/install.mjs';
import { engineEnv, Processes } from '../processes.mjs';
import { systemMicros } from '../processor-time.mjs';
import { spreadTextOf } from '../turns.mjs';
import { Group, NoAgreementError } from './group.mjs';
import { hasLeader, ours, sees } from './ours.mjs';

/** @typedef {'members' | 'leader'} Subject */
/** @typedef {{ title: string, reports: Subject[], commands: (size: number) => unknown, servers?: object[], canCrash?: boolean }} System */
/** @typedef {System & { group: Group, times: Record<string, number[]> }} Running */
/** @typedef {{ what: string, subject: Subject, signal: NodeJS.Signals }} Fault */

const SIZE = 3;
const FORMED = 'formed';
/** @type {Fault[]} */
const FAULTS = [
  { what: 'killed node', subject: 'members', signal: 'SIGKILL' },
  { what: 'frozen node', subject: 'members', signal: 'SIGSTOP' },
  { what: 'killed leader', subject: 'leader', signal: 'SIGKILL' },
  { what: 'leader that shuts down', subject: 'leader', signal: 'SIGTERM' },
];
/** @type {Fault} The signal makes a node of ours end by itself, as after an uncaught exception. */
const CRASH = { what: 'crashed leader', subject: 'leader', signal: 'SIGHUP' };
const ENGINES = { 'PostgreSQL engine': 'postgres', 'Redis engine': 'redis' };
const IDLE_BASELINE = 'memberlist';
const WAIT_MS = 60_000;
/** V8 collects the garbage of a start within this time. */
const SETTLE_MS = 30_000;
const IDLE_WINDOW_MS = 10_000;
/** A node of a mesh does not vote for one lease after its start. */
const REJOIN_MS = 3_000;
/** The faults of two systems are this far apart, so that the fast reactions do not share the cores. */
const STAGGER_MS = 500;
/** A fault at a fixed time after a start would always meet the same phase of a heartbeat. */
const PHASE_MS = 5_000;

/** @type {(options: { quick: boolean, only: RegExp }, row: (what: string, cells: object) => void) => Promise<void>} */
export async function benchRecovery({ quick, only }, row) {
  if (!canMeasure()) return;
  const rounds = quick ? 3 : 5;
  await Processes.using(async ({ servers: owned }) => {
    const systems = [];
    for (const system of await listSystems(owned, only))
      systems.push(await formGroups(system, rounds, owned));
    const idleCosts = await measureIdleCosts(systems, rounds);
    for (let round = 0; round < rounds; round++)
      for (const fault of FAULTS) await injectFault(systems, fault, (round / rounds) * PHASE_MS);
    const baseline = idleCosts[systems.findIndex(({ title }) => title === IDLE_BASELINE)];
    for (const [at, { title, times }] of systems.entries()) {
      const isCompared = baseline !== undefined && systems[at].reports.length > 1;
      row(title, {
        columns: {
          ...Object.fromEntries(
            FAULTS.toSpliced(2, 0, CRASH).map(({ what }) => [what, describeTimes(times[what])]),
          ),
          [FORMED]: describeTimes(times[FORMED]),
          'an idle second': micros(median(idleCosts[at])),
          [`ratio to ${IDLE_BASELINE}`]: isCompared ? spreadTextOf(idleCosts[at], baseline) : '',
        },
      });
    }
  });
}

/** @type {(owned: object[], only: RegExp) => Promise<System[]>} */
async function listSystems(owned, only) {
  const reports = ['members', 'leader'];
  const systems = [{ title: 'mesh', reports, commands: ours, canCrash: true }];
  for (const [title, engine] of Object.entries(ENGINES).filter(([each]) => only.test(each))) {
    const { child, url } = await startEngine(engine);
    owned.push(child);
    systems.push({
      title,
      reports,
      commands: (size) => {
        const env = engineEnv(url);
        // On PostgreSQL, only a cluster with unused tables counts as new.
        const schema = url.startsWith('postgres') ? env.CLUSTER_NAME.replace('-', '_') : '';
        return ours(size, { ...env, CLUSTER_POSTGRES_SCHEMA: schema });
      },
      servers: [child],
      canCrash: true,
    });
  }
  for (const peer of await membershipPeers()) systems.push({ ...peer, reports: ['members'] });
  if (isOnPath('etcd')) systems.push({ title: 'etcd', reports: ['leader'], commands: etcdCommands });
  return systems.filter(({ title }) => only.test(title));
}

/** @type {(system: System) => (node: object) => boolean} */
const isWholeIn =
  ({ reports }) =>
  (node) =>
    (!reports.includes('members') || sees(SIZE)(node)) && (!reports.includes('leader') || hasLeader(node));

/**
 * Each round launches a new cluster, and lets its leader crash, because only the first crash of a minute is fast. One more keeps running.
 *
 * @type {(system: System, rounds: number, owned: object[]) => Promise<Running>}
 */
async function formGroups(system, rounds, owned) {
  const times = [];
  const crashes = [];
  for (;;) {
    const commandOf = await system.commands(SIZE);
    const since = performance.now();
    const group = new Group(commandOf, SIZE);
    owned.push(group);
    await group.until(isWholeIn(system), WAIT_MS);
    if (times.length === rounds)
      return {
        ...system,
        group,
        times: { [FORMED]: times, ...(system.canCrash && { [CRASH.what]: crashes }) },
      };
    times.push(performance.now() - since);
    if (system.canCrash) crashes.push((await pause(REJOIN_MS).then(() => endNode(group, CRASH))).tookMs);
    group.kill();
  }
}

/**
 * Returns for each system and window the microseconds that a node takes in a second, with its share of the server.
 *
 * @type {(systems: Running[], windows: number) => Promise<number[][]>}
 */
async function measureIdleCosts(systems, windows) {
  const read = () => systems.map(({ group, servers }) => systemMicros({ nodes: group.nodes, servers }));
  await pause(SETTLE_MS);
  const costs = systems.map(() => []);
  for (let window = 0; window < windows; window++) {
    const before = read();
    await pause(IDLE_WINDOW_MS);
    for (const [at, after] of read().entries())
      costs[at].push(((after - before[at]) * 1_000) / IDLE_WINDOW_MS / SIZE);
  }
  return costs;
}

/**
 * The systems mostly wait, so they run side by side. No process starts until all of them have reacted.
 *
 * @type {(systems: Running[], fault: Fault, phaseMs: number) => Promise<void>}
 */
async function injectFault(systems, fault, phaseMs) {
  const { what, subject } = fault;
  const chosen = systems.filter(
    ({ reports, times }) => reports.includes(subject) && !times[what]?.includes(Infinity),
  );
  const results = await Promise.all(
    chosen.map(({ group }, at) => pause(phaseMs + at * STAGGER_MS).then(() => endNode(group, fault))),
  );
  for (const [at, { group, times }] of chosen.entries()) {
    (times[what] ??= []).push(results[at].tookMs);
    group.start(results[at].index);
  }
  await Promise.all(chosen.map((system) => system.group.until(isWholeIn(system), WAIT_MS)));
  await pause(REJOIN_MS);
}

/**
 * Returns the index of the node, and the time until both others have reacted.
 *
 * @type {(group: Group, fault: Fault) => Promise<{ index: number, tookMs: number }>}
 */
async function endNode(group, { subject, signal }) {
  const { leader } = group.first;
  const isLeader = ({ name }) => name !== undefined && name === leader;
  // The first node of memberlist is the contact of the others.
  const [isChosen, hasReacted] =
    subject === 'leader'
      ? [isLeader, (node) => hasLeader(node) && node.leader !== leader]
      : [(node) => node.index > 0 && !isLeader(node), sees(SIZE - 1)];
  const { index } = group.find(isChosen);
  try {
    return { index, tookMs: await group.end(isChosen, signal, hasReacted, WAIT_MS) };
  } catch (error) {
    if (error instanceof NoAgreementError) return { index, tookMs: Infinity };
    throw error;
  }
}

/** @type {(times: number[] | undefined) => string} */
function describeTimes(times) {
  if (times === undefined) return '';
  return times.includes(Infinity) ? `over ${WAIT_MS / 1_000} s` : ms(median(times));
}
