/** What happens to a fleet. Each story begins a minute before the nightly job. */
import { UnrecoverableError, type ClusterTick } from '@nest-cluster/core';
import type { Fleet } from './fleet.fixture.js';

export type Story = (fleet: Fleet) => unknown;

const DAY_MS = 86_400_000;

function failIf(fleet: Fleet, fails: (tick: ClusterTick, node: string) => boolean): void {
  fleet.work = (tick, node) => {
    if (fails(tick, node)) throw new Error('the provider refuses');
  };
}

function slowDown(fleet: Fleet, job: string, minutes: number): void {
  fleet.work = (tick) =>
    tick.job === job &&
    new Promise<void>((resolve, reject) => {
      fleet.time.runtime.after(minutes * 60_000, resolve);
      tick.signal.addEventListener('abort', () => reject(new Error('aborted')));
    });
}

/** A number lets so many minutes pass. */
export function inOrder(...steps: (Story | number)[]): Story {
  return async (fleet) => {
    for (const step of steps) await (typeof step === 'number' ? fleet.pass(step) : step(fleet));
  };
}

export const deploy =
  (surge: number): Story =>
  (fleet) =>
    fleet.deploy(surge);
export const scale =
  (count: number): Story =>
  (fleet) =>
    fleet.scale(count);
export const crash =
  (count: number): Story =>
  (fleet) =>
    fleet.crash(fleet.replicas.slice(-count));
export const failJob =
  (name: string): Story =>
  (fleet) =>
    failIf(fleet, ({ job }) => job === name);
export const cutOffLeader: Story = (fleet) => fleet.cutOff(fleet.leader);
export const stopEngine: Story = (fleet) => (fleet.engine.isAvailable = false);
export const startEngine: Story = (fleet) => (fleet.engine.isAvailable = true);
export const hangNightly: Story = (fleet) => slowDown(fleet, 'nightly', 9);
export const cancelJob: Story = (fleet) => fleet.call((crons) => crons.cancel('rates'));
export const removeJob = inOrder((fleet) => (fleet.hasRates = false), deploy(1));
export const addJob = inOrder((fleet) => (fleet.hasRates = true), deploy(1));
export const holdWork = inOrder((fleet) => (fleet.options = { ...fleet.options, holdWork: true }), scale(4));

export function restartEngine(data: 'kept' | 'empty'): Story {
  return inOrder(
    (fleet) => fleet.addCharges(100, () => DAY_MS),
    0.25,
    (fleet) => fleet.engine.restart(data),
  );
}

export async function failOver(fleet: Fleet): Promise<void> {
  const promote = fleet.engine.cutReplica();
  await fleet.addCharges(100, () => DAY_MS);
  promote();
}

export async function restartInPlace(fleet: Fleet): Promise<void> {
  for (const replica of fleet.replicas.slice()) {
    await fleet.stop([replica]);
    await fleet.pass(0.25);
    await fleet.start(replica.name);
    await fleet.pass(0.25);
  }
}

/** Ten steps of a large deploy that happens to stop the leader in each. */
export async function replaceLeaders(fleet: Fleet): Promise<void> {
  for (let step = 0; step < 10; step++) {
    await fleet.start();
    await fleet.pass(0.25);
    await fleet.stop([fleet.leader]);
    await fleet.pass(0.25);
  }
}

export function crashInLoop(minutes: number): Story {
  return async (fleet) => {
    for (let round = 0; round < 4; round++) {
      const last = fleet.replicas.slice(-1);
      await fleet.crash(last);
      await fleet.pass(minutes);
      await fleet.start(last[0]?.name);
      await fleet.pass(0.5);
    }
  };
}

export async function declineCard(fleet: Fleet): Promise<void> {
  fleet.work = ({ name }) => {
    if (name === 'declined') throw new UnrecoverableError('declined');
  };
  await fleet.addCharges(99);
  await fleet.call((crons) => crons.schedule('charge', { name: 'declined', delay: 0 }));
}

export const declineLongAgo = inOrder(declineCard, 0.25, (fleet) => fleet.skipMonth());

export async function retryCharges(fleet: Fleet): Promise<void> {
  failIf(fleet, ({ name, attempt }) => /[05]$/.test(name) && attempt === 1);
  await fleet.addCharges(20, (at) => at * 15_000);
}

export async function failSubscription(fleet: Fleet): Promise<void> {
  failIf(fleet, ({ job }) => job === 'charge');
  await fleet.call((crons) => crons.schedule('charge', { name: 'daily', cron: '0 2 * * *' }));
}

export async function interruptPayout(fleet: Fleet): Promise<void> {
  slowDown(fleet, 'payout', 5);
  await fleet.call((crons) => crons.schedule('payout', { name: 'seller', delay: 0 }));
  await fleet.pass(0.25);
  await fleet.crash([fleet.leader]);
}

export async function breakReplica(fleet: Fleet): Promise<void> {
  failIf(fleet, ({ job }, node) => job === 'charge' && node === 'shop@pod-1');
  await fleet.addCharges(300, (at) => Math.floor(at / 10) * 10_000);
}

export async function addBacklog(fleet: Fleet): Promise<void> {
  slowDown(fleet, 'charge', 1);
  await fleet.addCharges(100);
}

export async function pauseCharges(fleet: Fleet): Promise<void> {
  await fleet.call((crons) => crons.schedule('charge', { name: 'often', cron: '* * * * *' }));
  await fleet.call((crons) => crons.pauseHandler('charge'));
  await fleet.pass(8);
  await fleet.call((crons) => crons.resumeHandler('charge'));
}
