/**
 * Measures load and detection times of membership for growing clusters (M3, M4, M6), on a network with a
 * latency of 1 ms.
 */
import { LEADERSHIP_DEFAULTS, MEMBERSHIP_DEFAULTS } from '@nest-cluster/protocol';
import type { NodeEffect, NodeInfo } from '@nest-cluster/protocol';
import { CALM } from './conditions.js';
import { changeNetwork, crash, loseHost } from './faults.js';
import type { Process } from './process.js';
import type { Settings } from './settings.js';
import { addressOf, World } from './world.js';
import type { Implementation } from './world.js';

/** Load and detection times of one cluster size. */
export interface Scale {
  /** Number of nodes. */
  readonly nodes: number;
  /** Messages per node from the simultaneous start of all nodes until there are no more changes. */
  readonly startMessages: number;
  /** The same in bytes. */
  readonly startBytes: number;
  /** Messages per node and second while nothing happens. */
  readonly messagesPerSecond: number;
  /** The same in bytes. */
  readonly bytesPerSecond: number;
  /** The same for the busiest node. */
  readonly messagesPerSecondMax: number;
  /** Time until all nodes know it, in milliseconds. */
  readonly joinKnownMs: number;
  /** Time until all nodes know that a process has crashed, in milliseconds. */
  readonly crashKnownMs: number;
  /** Time until all nodes know that a host has disappeared, in milliseconds. */
  readonly silenceKnownMs: number;
  /** Number of times that a running node was reported as down with 10 % loss. */
  readonly falseReports: number;
}

const IDLE_MS = 20_000;
const LOSSY_MS = 30_000;
const TIMEOUT_MS = 300_000;
/** Time without changes, in milliseconds, after which the remaining messages are the base load. */
const QUIET_MS = 2_000;
const STEP_MS = 10;

/** Measures a cluster with this number of nodes. */
export function measureScale(nodes: number, implementation: Implementation): Scale {
  let claimsAt = 0;
  const createMachine: Implementation['createMachine'] = (config, now) => {
    const machine = implementation.createMachine(config, now);
    return {
      nextDeadline: () => machine.nextDeadline(),
      step: (input, at) => {
        const effects = machine.step(input, at);
        if (effects.some(hasClaims)) claimsAt = world.scheduler.now;
        return effects;
      },
    };
  };
  const world: World = new World(settingsOf(nodes), { createMachine });
  world.contactPoints = [0, 1, 2].map(addressOf);
  for (let index = 0; index < nodes; index++) world.scheduler.at(index * 5, () => void world.start(index));
  until(world, 'all nodes are up', () => world.running.size === nodes && allSee(world, nodes - 1));
  until(world, 'no claims are pending', () => world.scheduler.now - claimsAt > QUIET_MS);

  const before = sent(world);
  pass(world, IDLE_MS);
  const idle = sent(world);
  const seconds = IDLE_MS / 1_000;
  const most = [...idle.byNode].map(([process, frames]) => frames - (before.byNode.get(process) ?? 0));

  const joined = world.start(nodes);
  const joinKnownMs = until(world, 'a join is known', () => knows(world, joined.info));
  pass(world, 5_000);
  const crashed = last(world);
  crash(world, crashed);
  const crashKnownMs = until(world, 'a crash is known', () => !isSeen(world, crashed.info));
  pass(world, 5_000);
  const silent = last(world);
  loseHost(world, silent);
  const silenceKnownMs = until(world, 'silence is known', () => !isSeen(world, silent.info));
  pass(world, 5_000);

  return {
    nodes,
    startMessages: before.frames / nodes,
    startBytes: before.bytes / nodes,
    messagesPerSecond: (idle.frames - before.frames) / nodes / seconds,
    bytesPerSecond: (idle.bytes - before.bytes) / nodes / seconds,
    messagesPerSecondMax: Math.max(...most) / seconds,
    joinKnownMs,
    crashKnownMs,
    silenceKnownMs,
    falseReports: countFalseReports(world),
  };
}

export function printScale(
  implementation: Implementation,
  print: (line: string) => void,
  sizes: readonly number[],
): void {
  print(
    '| nodes | start of all, messages and kB per node | messages/s per node | bytes/s per node | busiest, messages/s | join | crash | silence | false alarms |',
  );
  print('|---|---|---|---|---|---|---|---|---|');
  for (const nodes of sizes) {
    const scale = measureScale(nodes, implementation);
    print(
      `| ${nodes} | ${scale.startMessages.toFixed(0)}, ${(scale.startBytes / 1_000).toFixed(0)} | ${scale.messagesPerSecond.toFixed(1)} | ${scale.bytesPerSecond.toFixed(0)} | ` +
        `${scale.messagesPerSecondMax.toFixed(1)} | ${scale.joinKnownMs.toFixed(0)} ms | ${scale.crashKnownMs.toFixed(0)} ms | ` +
        `${scale.silenceKnownMs.toFixed(0)} ms | ${scale.falseReports} |`,
    );
  }
}

/** True if the message contains claims. */
function hasClaims(effect: NodeEffect): boolean {
  return effect.type === 'send' && 'claims' in effect.message && effect.message.claims.length > 0;
}

/** There are no votes, so leadership does not affect the result. */
function settingsOf(nodes: number): Settings {
  return {
    seed: nodes,
    minutes: 0,
    nodes,
    size: undefined,
    voters: ['nobody'],
    membership: MEMBERSHIP_DEFAULTS,
    leadership: LEADERSHIP_DEFAULTS,
    network: { ...CALM, delayMs: 0.9, jitterMs: 0.1 },
    rates: Array.from({ length: nodes + 1 }, (_, index) => 0.995 + (index % 11) / 1_000),
    wallOffsets: Array.from({ length: nodes + 1 }, () => 0),
    scenarios: undefined,
  };
}

function countFalseReports(world: World): number {
  let alarms = 0;
  world.checkers.all.push({ event: (_process, event) => void (alarms += Number(event.type === 'nodeDown')) });
  changeNetwork(world, { loss: 0.1 });
  pass(world, LOSSY_MS);
  return alarms;
}

function pass(world: World, ms: number): void {
  world.scheduler.run(world.scheduler.now + ms, () => world.violation !== undefined);
  if (world.violation) throw new Error(world.violation.what);
}

/** Elapsed true time until the condition holds, in milliseconds. */
function until(world: World, what: string, holds: () => boolean): number {
  const began = world.scheduler.now;
  while (!holds()) {
    pass(world, STEP_MS);
    if (world.scheduler.now - began > TIMEOUT_MS) throw new Error(`${what}: not within ${TIMEOUT_MS} ms`);
  }
  return world.scheduler.now - began;
}

function allSee(world: World, count: number): boolean {
  for (const process of world.running) if (world.viewOf(process).up.size < count) return false;
  return true;
}

function knows(world: World, node: NodeInfo): boolean {
  for (const process of world.running)
    if (process.info.incarnation !== node.incarnation && !world.viewOf(process).sees(node)) return false;
  return true;
}

function isSeen(world: World, node: NodeInfo): boolean {
  for (const process of world.running) if (world.viewOf(process).sees(node)) return true;
  return false;
}

function last(world: World): Process {
  const process = [...world.running].at(-1);
  if (!process) throw new Error('no process runs');
  return process;
}

function sent(world: World): { frames: number; bytes: number; byNode: Map<Process, number> } {
  const byNode = new Map([...world.running].map((process) => [process, process.transport.framesSent]));
  return { frames: world.network.frames, bytes: world.network.bytes, byNode };
}
