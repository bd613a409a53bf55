/** The faults of a run on an engine. Each scenario begins with a whole cluster. */
import type { LeaseRecord } from '@nest-cluster/protocol';
import { busyDay } from './busy-day.js';
import type { EngineFleet } from './engine-fleet.js';
import { CLUSTER } from './engine-process.js';
import { RECOVERY_SCENARIOS } from './recovery-scenarios.js';

type Scenario = (fleet: EngineFleet) => Promise<void>;

/** G5 */
const REPORTED_MS = 20_000;
/** Longest delay of a request, in milliseconds. */
const LATE_MS = 15_000;

/** All but one node may be killed, and the lock that one of them held must become free for a caller that does not wait. */
async function crashes(fleet: EngineFleet): Promise<void> {
  const { stage, locks } = fleet;
  const survivor = stage.pick(fleet.running);
  const victims = fleet.running.filter((process) => process !== survivor && stage.random() < 0.7);
  const wish = { key: `lock:orphan ${stage.lastId}`, ttlMs: 3_000, waitMs: 0, workMs: 2_000 };
  for (const victim of victims) void locks.takeLock(victim, wish);
  await stage.sleep(stage.between(0, 1_000));
  for (const victim of victims) fleet.kill(victim);
  await stage.sleep(REPORTED_MS);
  for (const { name, seen } of fleet.running)
    if (victims.some(({ id }) => seen.has(id)))
      stage.violate('G5', `${name} has not reported a crash after ${REPORTED_MS} ms`);
  await stage.sleep(8_000);
  if ((await survivor.table.listAll('lock')).some(({ key }) => `lock:${key}` === wish.key))
    stage.violate('G1', 'no node removes the lock of a crashed one');
  if (!(await locks.takeLock(survivor, wish))) stage.violate('G1', 'the lock of a crashed node stays taken');
  for (const { name } of victims) fleet.start(name);
}

async function fromZero(fleet: EngineFleet): Promise<void> {
  const { stage, running } = fleet;
  for (const process of running) fleet.kill(process);
  const pauseMs = stage.pick([0, 3_000, 12_000]);
  await stage.sleep(pauseMs);
  const first = fleet.start();
  await stage.sleep(1_000);
  if (!first.node.hasJoined) stage.violate('G1', `${first.name} does not work alone`);
  if (pauseMs > 11_000 && first.seen.size > 1)
    stage.violate('G5', `${first.name} takes nodes without a session for up`);
  for (const { name } of running.slice(1)) fleet.start(name);
}

async function deploy(fleet: EngineFleet): Promise<void> {
  const { stage } = fleet;
  for (const old of fleet.running.slice()) {
    fleet.start(stage.pick([undefined, old.name]));
    await stage.sleep(stage.between(0, 2_000));
    await fleet.stop(old);
    await stage.sleep(1_500);
    if (fleet.running.some(({ seen }) => seen.has(old.id)))
      stage.violate('M1', `a node has not learned that ${old.name} left`);
  }
}

async function restart(fleet: EngineFleet): Promise<void> {
  const { stage } = fleet;
  const old = stage.pick(fleet.running);
  if (stage.random() < 0.5) fleet.kill(old);
  else void fleet.stop(old);
  fleet.start(stage.pick([undefined, old.name]));
  await stage.sleep(1_000);
}

async function freeze({ stage, running }: EngineFleet): Promise<void> {
  const process = stage.pick(running);
  const ms = stage.pick([500, 4_000, 12_000, 30_000]);
  process.isExcused ||= ms > 5_000;
  stage.note(`${process.name} freezes for ${ms} ms`);
  if (stage.random() < 0.5) process.host.clock.pause();
  else process.host.clock.suspend(stage.now);
  await stage.sleep(ms);
  const { self, members } = process.node.view();
  if (
    ms > 10_000 &&
    process.host.clock.isHalted &&
    members.some(({ node, status }) => node === self && status === 'up')
  )
    stage.violate('G5', `${process.name} relies on its session after ${ms} ms`);
  process.host.resume();
}

async function cut({ stage, running }: EngineFleet): Promise<void> {
  const process = stage.pick(running);
  stage.note(`${process.name} is cut off`);
  process.isExcused = true;
  process.connection.isReachable = false;
  await stage.sleep(stage.between(100, 30_000));
  process.connection.isReachable = true;
}

/** The nodes return at different times, as with clients that pause between their attempts. */
async function outage({ stage, running }: EngineFleet): Promise<void> {
  const lines = running.map(({ connection }) => connection);
  for (const line of lines) line.isReachable = false;
  await stage.sleep(stage.pick([300, 5_000, 12_000, 40_000]));
  if (stage.random() < 0.6) stage.engine.restart(stage.pick(['kept', 'empty']));
  await Promise.all(
    lines.map((line) => stage.sleep(stage.between(0, 8_000)).then(() => (line.isReachable = true))),
  );
}

async function dataLoss({ stage }: EngineFleet): Promise<void> {
  const rollBack = stage.random() < 0.6 ? stage.engine.cutReplica() : undefined;
  await stage.sleep(stage.between(0, 12_000));
  stage.note('the engine loses data');
  if (rollBack === undefined) return stage.engine.restart('empty');
  stage.rollbacks++;
  rollBack();
}

/** The holder of a long lock cannot learn of the loss, and another node takes the lock as soon as it may. */
async function lossDuringFreeze({ stage, running, locks }: EngineFleet): Promise<void> {
  const holder = stage.pick(running);
  const wish = { key: `lock:long ${stage.lastId}`, ttlMs: 120_000, waitMs: 20_000, workMs: 5_000 };
  void locks.takeLock(holder, wish);
  await stage.sleep(stage.between(100, 4_000));
  holder.isExcused = true;
  holder.host.clock.pause();
  stage.engine.restart('empty');
  for (const other of running) if (other !== holder) void locks.takeLock(other, wish);
  await stage.sleep(15_000);
  holder.host.resume();
}

/** The wall clock of a waiter is far ahead, so the time to live of a lock seems to be over. */
async function wrongClock({ stage, running }: EngineFleet): Promise<void> {
  const { clock } = stage.pick(running).host;
  clock.wallOffset += 3_600_000;
  await stage.sleep(25_000);
  clock.wallOffset -= 3_600_000;
}

/** A new process does not wait for a lock. Its clock may be far ahead, so that only a renewal shows that the holder lives. */
async function shortProcess(fleet: EngineFleet): Promise<void> {
  const { stage, locks } = fleet;
  const running = [...fleet.running];
  const wish = {
    key: `lock:report ${stage.lastId}`,
    ttlMs: stage.pick([3_000, 10_000]),
    waitMs: 0,
    workMs: 1,
  };
  void locks.takeLock(stage.pick(running), { ...wish, workMs: 30_000 });
  await stage.sleep(1_000);
  const isDead = stage.random() < 0.5;
  if (isDead) {
    for (const process of running) fleet.kill(process);
    await stage.sleep(wish.ttlMs + stage.pick([5_000, 60_000]));
  }
  const script = fleet.start();
  script.host.clock.wallOffset += stage.pick([0, 3_600_000]);
  await stage.sleep(1_000);
  const since = stage.now;
  const hasLock = await locks.takeLock(script, wish);
  if (isDead && !hasLock) stage.violate('G1', `${script.name} does not get the lock of a dead holder`);
  if (!isDead && stage.now > since + (wish.ttlMs < 10_000 ? 2_500 : 500))
    stage.violate('G1', `${script.name} waits ${Math.round(stage.now - since)} ms for a holder that lives`);
  await fleet.stop(script);
  if (isDead) for (const { name } of running) fleet.start(name);
}

async function lostAnswers(fleet: EngineFleet): Promise<void> {
  const { stage } = fleet;
  const share = stage.pick([0.02, 0.2]);
  // Without eras, only the end of its connection keeps a late write from an engine that was emptied meanwhile.
  const lateMs = stage.hasEras ? LATE_MS : 4_000;
  for (const process of fleet.running) process.isExcused = true;
  fleet.fault = ({ type }) => {
    if (stage.random() >= share) return undefined;
    const ms = stage.between(0, type === 'event' ? 3_000 : lateMs);
    return stage.pick([
      { loses: 'request' },
      { loses: 'answer' },
      { delayMs: ms },
      { answerMs: ms },
    ] as const);
  };
  await stage.sleep(stage.between(5_000, 30_000));
  fleet.fault = undefined;
  await stage.sleep(lateMs);
}

/** As behind a pooler: each request succeeds, and no packet arrives. */
async function deafness(fleet: EngineFleet): Promise<void> {
  const { stage } = fleet;
  const { name, node, connection } = stage.pick(fleet.running);
  fleet.fault = ({ part, type }, line) =>
    line === connection && part === 'pubSub' && type === 'event' ? { loses: 'request' } : undefined;
  await stage.sleep(22_000);
  if (node.view().state === 'green') stage.violate('B1', `${name} is green, and receives no message`);
}

async function turmoil(fleet: EngineFleet): Promise<void> {
  const { stage } = fleet;
  const faults = [freeze, cut, outage, dataLoss, dataLoss, lostAnswers, restart, restart];
  const play = async (fault: Scenario): Promise<void> => {
    await stage.sleep(stage.between(0, 15_000));
    stage.note(`with ${fault.name}`);
    const played = fault(fleet);
    for (const process of fleet.running) process.isExcused = true;
    await played;
  };
  for (const process of fleet.running) process.isExcused = true;
  await Promise.all(faults.filter(() => stage.random() < 0.6).map(play));
}

export const ENGINE_SCENARIOS: Readonly<Record<string, Scenario>> = {
  crashes,
  fromZero,
  deploy,
  freeze,
  cut,
  outage,
  dataLoss,
  lossDuringFreeze,
  wrongClock,
  shortProcess,
  lostAnswers,
  deafness,
  turmoil,
  busyDay,
  ...RECOVERY_SCENARIOS,
};

/** A mesh holds the lease while the first nodes start. Its leaders hand over and crash, and then it stops (G7). */
export async function playMesh(fleet: EngineFleet, startNodes: () => void): Promise<void> {
  const { stage } = fleet;
  const { lease } = stage.engine.connect(CLUSTER);
  const register = lease.register();
  const { signal } = new AbortController();
  const { era } = await register.read(signal);
  let base: LeaseRecord | null = null;
  for (let token = 1; token <= 8; token++) {
    const holder = stage.pick([{ name: 'mesh', incarnation: 'mesh' }, null]);
    const written = await register.write({ base, era, holder, token, durationMs: lease.leaseMs }, signal);
    if (written === 'conflict' || fleet.running.some(({ node }) => node.hasJoined))
      return stage.violate('G7', 'a node works beside a running mesh');
    if (base === null) startNodes();
    base = written;
    await stage.sleep(lease.leaseMs * stage.pick([0.2, 0.2, 1.3]));
  }
}
