/**
 * A scenario of faults. It starts in a converged cluster, and yields the milliseconds between its steps. The
 * runner cleans up afterwards.
 */
import { shuffled } from '@nest-cluster/protocol';
import type { Process } from './process.js';
import type { World } from './world.js';

export interface Scenario {
  readonly name: string;
  /** Relative frequency. 0: only runs if requested by name, so existing seeds keep their scenarios. */
  readonly weight: number;
  /** False if the scenario does not apply to these settings. */
  applies?(world: World): boolean;
  run(world: World): Generator<number, void, void>;
}

/** All running processes in random order. */
export function shuffledProcesses(world: World): Process[] {
  return shuffled([...world.running], world.random);
}

/** All other running processes in random order. */
export function otherProcesses(world: World, ...processes: Process[]): Process[] {
  return shuffledProcesses(world).filter((process) => !processes.includes(process));
}

/** The leader, or any process. */
export function leaderOf(world: World): Process {
  const process = world.leader() ?? shuffledProcesses(world)[0];
  if (!process) throw new Error('no process runs');
  return process;
}

/** A random number in this range. */
export function between(world: World, from: number, to: number): number {
  return from + world.random() * (to - from);
}
