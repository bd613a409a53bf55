/**
 * An operator that resolves waiting partitions (P4): random choices on random nodes, sometimes two
 * conflicting ones at the same time.
 */
import type { Recorder } from '../history/recorder.js';
import type { ChaosCluster } from '../lab/cluster.js';
import type { NodeProcess } from '../lab/node-process.js';
import type { Random } from '../random.js';
import { now, within } from '../until.js';
import { call, textOf } from './http.js';
import { snapshotOf, type PartitionSnapshot } from './snapshots.js';

const TIMEOUT_MS = 30_000;
const LOOK_MS = 400;

/** A choice for a partition, or the recovery mode if `choose` is `automatic`. */
export interface Decision {
  readonly choose: 'merge' | 'keep' | 'automatic';
  readonly side?: string;
}

export async function choose(
  node: NodeProcess,
  partition: PartitionSnapshot,
  { choose: what, side }: Decision,
  recorder: Recorder,
): Promise<number> {
  const path = what === 'automatic' ? '/cluster' : `/cluster/partitions/${partition.id}/resolve`;
  const body = what === 'automatic' ? { recovery: 'automatic' } : { choose: what, side };
  const method = what === 'automatic' ? 'PUT' : 'POST';
  const t0 = now();
  const answer = await call(node, path, { method, body, timeoutMs: TIMEOUT_MS });
  recorder.add({
    type: 'choice',
    node: node.id,
    host: node.host,
    partition: partition.id,
    choose: what,
    side: side ?? null,
    sides: partition.sides,
    t0,
    t1: answer.t1,
    status: answer.status,
    code: answer.code,
    isUncertain: textOf(answer.body, 'message').includes('may still take effect'),
  });
  return answer.status;
}

/** Kind of choices for waiting partitions: random ones, or always a merge. */
export type Deciding = 'anything' | 'merge';

/** Makes choices until no partition waits on any node. Returns false if some still do. */
export async function settlePartitions(
  cluster: ChaosCluster,
  recorder: Recorder,
  random: Random,
  deciding: Deciding,
): Promise<boolean> {
  const done = await within(
    TIMEOUT_MS,
    async () => {
      const seen = await Promise.all(cluster.running().map(snapshotOf));
      const waiting = seen.flatMap((one) =>
        (one?.partitions ?? [])
          .filter(({ state }) => state === 'waiting')
          .flatMap((partition) => (one === undefined ? [] : [{ node: one.node, partition }])),
      );
      if (waiting.length === 0)
        return seen.every((one) => one?.partitions.every(({ state }) => state === 'healed'));
      const deciders = random.chance(0.3) ? 2 : 1;
      await Promise.all(
        random
          .shuffle(waiting)
          .slice(0, deciders)
          .map(({ node, partition }) =>
            choose(
              node,
              partition,
              deciding === 'merge' ? { choose: 'merge' } : drawDecision(partition, random),
              recorder,
            ),
          ),
      );
      return false;
    },
    LOOK_MS,
  );
  return done === true;
}

function drawDecision({ sides }: PartitionSnapshot, random: Random): Decision {
  const draw = random.next();
  if (draw < 0.35) return { choose: 'merge' };
  if (draw < 0.45) return { choose: 'automatic' };
  return { choose: 'keep', side: random.pick(random.pick(sides)) };
}
