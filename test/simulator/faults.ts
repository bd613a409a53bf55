/**
 * All faults, one function each. Each one marks a disturbance, which suspends the rules for times without
 * faults.
 */
import type { NetworkQuality } from './conditions.js';
import type { Process } from './process.js';
import { nameOf } from './settings.js';
import type { World } from './world.js';

/** Time that a shutdown waits for leader work, and then for the next leader, in milliseconds. */
const WORK_TIMEOUT_MS = 1_000;
const SUCCESSOR_TIMEOUT_MS = 200;

/** Kills the process. Its kernel closes the links. */
export function crash(world: World, process: Process): void {
  world.end(process, 'crashed');
}

/** Removes the host permanently. Nothing answers. */
export function loseHost(world: World, process: Process): void {
  process.host.lost = true;
  world.end(process, 'hostLost');
}

/** SIGSTOP, and SIGCONT after `ms` milliseconds. */
export function pause(world: World, process: Process, ms: number): void {
  if (process.ended || process.halted) return;
  process.pause();
  world.disturbed(`${process.info.name} is paused for ${Math.round(ms)} ms`);
  world.scheduler.in(ms, () => resume(world, process));
}

export function resume(world: World, process: Process): void {
  if (process.ended || !process.paused) return;
  world.disturbed(`${process.info.name} goes on`);
  process.resume();
}

/** Suspends the machine: its monotonic clock stops, its wall clock does not. */
export function suspend(world: World, process: Process, ms: number): void {
  const { host } = process;
  if (process.ended || process.halted) return;
  process.haltedAt = Number.POSITIVE_INFINITY;
  host.suspend();
  world.disturbed(`${host.name} is suspended for ${Math.round(ms)} ms`);
  world.scheduler.in(ms, () => wake(world, process));
}

export function wake(world: World, process: Process): void {
  const { host } = process;
  if (!host.suspended) return;
  host.resume();
  world.disturbed(`${host.name} wakes`);
  for (const other of world.running) if (other.host === host) other.resume();
}

/** Sets the wall clock. */
export function jump(world: World, process: Process, ms: number): void {
  process.host.wallOffset += ms;
  world.disturbed(`the wall clock of ${process.host.name} jumps by ${Math.round(ms)} ms`);
  world.checkers.mayLead(process);
}

export function block(world: World, process: Process, ms: number): void {
  process.main.block(ms);
  world.disturbed(`the main thread of ${process.info.name} is blocked for ${Math.round(ms)} ms`);
}

export function stepDown(world: World, process: Process): void {
  process.main.run(() => {
    if (process.ended) return;
    world.trace?.fault(world.scheduler.now, `${process.info.name} is asked to step down`);
    world.checkers.askedToStepDown(process);
    process.handle({ type: 'stepDown' });
  });
}

/** Shuts down like an application: ends leader work, waits for the next leader, leaves and ends. */
export function leave(world: World, process: Process, hasHandedOver = (): boolean => true): void {
  if (process.ended || process.leaving) return;
  process.leaveList?.();
  process.leaving = true;
  world.disturbed(`${process.info.name} shuts down`);
  const led = process.isLeader();
  stepDown(world, process);
  const latest = world.scheduler.now + WORK_TIMEOUT_MS;
  const isWorking = (): boolean => process.main.working !== undefined && world.scheduler.now < latest;
  const inTurn = (ms: number, job: () => void): void =>
    world.scheduler.in(ms, () => {
      if (process.ended) return;
      if (process.halted) inTurn(50, job);
      else process.main.run(job);
    });
  let handsOverUntil = led ? Number.POSITIVE_INFINITY : 0;
  const leaveWhenIdle = (): void => {
    if (isWorking()) return inTurn(5, leaveWhenIdle);
    handsOverUntil = Math.min(handsOverUntil, world.scheduler.now + SUCCESSOR_TIMEOUT_MS);
    const hasSuccessor = process.view()?.leader !== null;
    if (!hasSuccessor && world.scheduler.now < handsOverUntil) return inTurn(5, leaveWhenIdle);
    if (process.leaveList?.() === false || !hasHandedOver()) return inTurn(50, leaveWhenIdle);
    process.handle({ type: 'leave' });
    inTurn(200, () => world.end(process, 'left'));
  };
  inTurn(5, leaveWhenIdle);
}

/** Cuts all connections between different groups, in both directions. */
export function partition(world: World, groups: readonly (readonly Process[])[]): void {
  for (const group of groups)
    for (const other of groups)
      if (group !== other) for (const from of group) for (const to of other) setCut(world, from, to);
  world.disturbed(
    `partition: ${groups.map((group) => group.map(({ info }) => info.name).join(' ')).join(' | ')}`,
  );
}

/** Cuts one direction only. */
export function cutWay(world: World, from: Process, to: Process): void {
  setCut(world, from, to);
  world.disturbed(`cut from ${from.info.name} to ${to.info.name}`);
}

/** Breaks the links of a process, like a middlebox that drops its state. */
export function breakLinks(world: World, one: Process | undefined, peers: readonly Process[]): void {
  for (const peer of peers) if (one) world.network.reset(one.transport, peer.transport);
  world.linksBrokenAt = world.scheduler.now;
  world.disturbed('links break');
}

export function slow(world: World, from: Process, to: Process, ms: number): void {
  world.conditions.setExtraDelay(from.host.index, to.host.index, ms);
  world.disturbed(`${Math.round(ms)} ms more from ${from.info.name} to ${to.info.name}`);
}

export function changeNetwork(world: World, network: Partial<NetworkQuality>): void {
  world.conditions.quality = { ...world.conditions.quality, ...network };
  world.disturbed(`network: ${JSON.stringify(network)}`);
}

/** Ends all faults, and starts a process for each name without one. */
export function heal(world: World): void {
  world.conditions.clear();
  world.conditions.quality = world.settings.network;
  world.workMsMax = 1_000;
  for (const host of world.hosts) host.lost = false;
  for (const process of world.running) {
    wake(world, process);
    resume(world, process);
    process.main.unblock();
    if (process.leaving) world.end(process, 'left');
  }
  restartMissing(world);
  world.disturbed('healed');
  world.checkers.healed();
}

export function restartMissing(world: World): void {
  for (let index = 0; index < world.settings.nodes; index++) {
    const name = nameOf(index);
    if (![...world.running].some(({ info }) => info.name === name)) world.start(index);
  }
}

/** Restarts the process with this name, unless it is running again. */
export function restart(world: World, { info }: Process): void {
  if (![...world.running].some(({ info: { name } }) => name === info.name)) world.start(indexOf(info.name));
}

export function indexOf(name: string): number {
  let index = 0;
  while (nameOf(index) !== name) index++;
  return index;
}

function setCut(world: World, from: Process, to: Process): void {
  world.conditions.setCut(from.host.index, to.host.index, true);
}
