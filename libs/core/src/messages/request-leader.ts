/** Sends a request to the leader (B3). Repeats it only after a refusal, because then it has not run. */
import { ClusterError, type Incarnation } from '@nest-cluster/protocol';
import type { MessageBus } from '../channels/bus/message-bus.js';
import type { TakePart } from '../channels/bus/stream-reader.js';
import { isObject } from '../support/unknown-value.js';
import type { Runtime } from '../support/runtime.js';
import type { LeaderWait } from './leader-wait.js';
import { HOLDS_WORK } from '../leadership/holds-work.js';
import type { NodeLeadership } from '../leadership/node-leadership.js';

export interface LeaderAsk {
  readonly topic: string;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  readonly take?: TakePart | undefined;
  /** Longest wait under a leader that lacks the handler and is not leaving, in milliseconds. Default: `timeoutMs`. */
  readonly missingMs?: number;
}

export interface LeaderSearch {
  readonly leadership: Pick<NodeLeadership, 'leader'> & {
    readonly holdsWork?: boolean;
    readonly isClosed?: boolean;
    readonly bequeathedToken?: number;
  };
  readonly wait: LeaderWait;
  /** This node leaves, and no leader will take the request (N6). */
  readonly isHopeless: () => boolean;
}

/**
 * Rejects with `CLUSTER_NOT_LEADER` if no leader has accepted the request within the time. A leader that shuts
 * down stops its handlers before it hands over, so the request waits for the next leader as long as another
 * node handles the topic. Otherwise it rejects with `CLUSTER_NO_HANDLER`.
 */
export async function requestLeader(
  bus: () => MessageBus,
  { leadership, wait, isHopeless }: LeaderSearch,
  { topic, timeoutMs, signal, take, missingMs = Infinity }: LeaderAsk,
  body: unknown,
  runtime: Runtime,
): Promise<unknown> {
  const deadline = runtime.mono() + timeoutMs;
  /** The leader that was named in the last refusal. */
  let named: string | undefined;
  /** Nodes without a handler, and the last error of one. */
  const unable = new Set<Incarnation>();
  let noHandler: ClusterError | undefined;
  let refusedAt = Infinity;
  for (;;) {
    signal?.throwIfAborted();
    if (isHopeless())
      throw new ClusterError(
        'CLUSTER_STOPPED',
        `${topic} did not run: this node leaves, and there is no leader`,
      );
    if (leadership.isClosed === true)
      throw new ClusterError('CLUSTER_NOT_LEADER', `${topic} did not run, because its election was closed`);
    const left = deadline - runtime.mono();
    const to = bus().node(named ?? leadership.leader?.name ?? '');
    if (left <= 0)
      throw (
        noHandler ??
        new ClusterError(
          'CLUSTER_NOT_LEADER',
          `${topic} did not run: ${to && bus().isStarting(to) ? `the bootstrap hooks of the leader ${to.name} did not end` : 'there was no leader'} within ${timeoutMs} ms${leadership.holdsWork === true ? `; ${HOLDS_WORK}` : ''}`,
        )
      );
    const wasNamed = named !== undefined;
    named = undefined;
    if (
      noHandler &&
      to &&
      unable.has(to.incarnation) &&
      runtime.mono() >= refusedAt + missingMs &&
      !bus().isLeaving(to)
    )
      throw noHandler;
    // An owner that has named its heir may be gone before this node hears of the next term, and then nobody knows whether the request ran.
    const isGoing =
      to !== undefined &&
      bus().isLeaving(to) &&
      (leadership.leader?.token ?? 0) <= (leadership.bequeathedToken || -1);
    if (to !== undefined && !unable.has(to.incarnation) && !isGoing) {
      try {
        const ask = { to, topic, timeoutMs: left, signal, take, election: leadership };
        return await bus().request(ask, body, { by: 'leader' });
      } catch (error) {
        if (!(error instanceof ClusterError)) throw error;
        if (error.code === 'CLUSTER_NO_HANDLER') {
          noHandler = error;
          refusedAt = runtime.mono();
          unable.add(to.incarnation);
          const nodes = bus().whoHandles(topic);
          if (nodes.every(({ incarnation }) => unable.has(incarnation))) throw error;
        } else if (error.code === 'CLUSTER_NOT_LEADER') {
          const leader = leaderIn(error);
          if (!wasNamed && leader !== to.name) named = leader;
        } else throw error;
      }
    }
    if (named === undefined) await wait.next(deadline, signal);
  }
}

function leaderIn({ cause }: ClusterError): string | undefined {
  const isNamed = isObject(cause) && 'leader' in cause;
  return isNamed && typeof cause.leader === 'string' && cause.leader !== '' ? cause.leader : undefined;
}
