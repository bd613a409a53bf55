/** X7: a lock whose holder is gone ends one time to live after its last renewal, however often the leader changes. */
import { outlasting, type RegisterOperation, type RegisterOutcome } from '@nest-cluster/protocol';
import { between } from '../scenario.js';
import { pick } from '../settings.js';
import type { Act } from './acts.js';
import type { DeployNode } from './deploy-node.js';
import { serve, threeVoters } from './disk-acts.js';
import type { Platform, Steps } from './platform.js';

const KEY = 'lock:ageing';
const TTL_MS = 40_000;
/** The clocks of the hosts are up to 1 % too fast or too slow. */
const DRIFT = 1.01;
/** A replica counts from the arrival of a renewal, which lost frames can delay by this long, in milliseconds. */
const LATE_MS = 2_000;
const READ_MS = 200;

/** True times between which the leader has executed an operation. */
interface Executed {
  readonly calledAt: number;
  readonly answeredAt: number;
  readonly outcome: RegisterOutcome;
}

export const LOCK_AGES: Act = {
  name: 'lockAges',
  harm: 'none',
  *run(platform) {
    const { world } = platform;
    yield* threeVoters(platform);
    const value = platform.ledger.createValue();
    const { outcome } = yield* execute(platform, {
      type: 'write',
      key: KEY,
      value,
      ttlMs: TTL_MS,
      condition: { type: 'absent' },
      waitMs: 0,
      isUnique: true,
    });
    // A loss in an earlier act may still bar all locks.
    if (outcome.type !== 'done' || outcome.register === undefined) return;
    yield between(world, 3_000, 8_000);
    // One voter may miss the renewal, and get its age with a copy of the state.
    platform.isolate(platform.nodes.filter((node) => !node.leads()).slice(0, pick([0, 1], world.random)));
    const renewal = yield* execute(platform, {
      type: 'renew',
      key: KEY,
      revision: outcome.register.revision,
    });
    platform.resetCutLinks();
    platform.isolate([]);
    if (renewal.outcome.type !== 'done') return world.violate('X7', `a renewal is ${renewal.outcome.type}`);
    const hasEnded = watchEnd(platform, renewal);
    while (!hasEnded()) {
      yield between(world, 4_000, 9_000);
      const leader = platform.nodes.find((node) => node.leads());
      if (leader) yield* replaceLeader(platform, leader);
    }
  },
};

function* execute(platform: Platform, operation: RegisterOperation): Generator<number, Executed, void> {
  const { scheduler } = platform.world;
  const findLeader = (): DeployNode | undefined => platform.nodes.find((node) => node.leads());
  yield* platform.until('led', () => (findLeader() ? undefined : platform.nodes[0]));
  const calledAt = scheduler.now;
  const answers: Executed[] = [];
  findLeader()?.call(operation, (outcome) => answers.push({ calledAt, answeredAt: scheduler.now, outcome }));
  while (answers[0] === undefined) yield 5;
  return answers[0];
}

function* replaceLeader(platform: Platform, leader: DeployNode): Steps {
  const how = pick(['stepDown', 'stop', 'kill'] as const, platform.world.random);
  if (how === 'stepDown') return leader.stepDown();
  if (how === 'stop') yield* platform.stop([leader]);
  else platform.kill([leader]);
  yield* platform.ready([platform.startOn(leader.disk)]);
  yield* serve(platform);
}

/** Reads the lock until it is gone. Returns a function that says whether it is. */
function watchEnd(platform: Platform, renewal: Executed): () => boolean {
  const { world } = platform;
  const { scheduler } = world;
  let hasEnded = false;
  const read = (): void => {
    if (hasEnded) return;
    const overdueMs = scheduler.now - renewal.answeredAt - outlasting(TTL_MS) * DRIFT;
    platform.some(1)[0]?.call({ type: 'read', key: KEY }, (outcome) => {
      if (outcome.type !== 'done' || hasEnded) return;
      hasEnded = outcome.register === undefined;
      const earlyMs = renewal.calledAt + TTL_MS - scheduler.now;
      if (hasEnded && earlyMs > 0) world.violate('X7', `a lock has ended ${Math.round(earlyMs)} ms early`);
      if (!hasEnded && overdueMs > LATE_MS) world.violate('X7', 'a lock has outlived its time to live');
    });
    scheduler.in(READ_MS, read);
  };
  read();
  return () => hasEnded;
}
