/**
 * Determines how long an acknowledged operation must survive (S2, P3). A quorum acknowledged it, so a minimum
 * number of the reachable hosts held it. The guarantee ends when so many of them have lost their process that
 * no copy may be left. A new process holds the operation once it became ready with a stable connection to a
 * holder.
 */
import type { Entry, Operation } from './records.js';
import type { History } from './history.js';

type HostChange = Extract<Entry, { type: 'ended' | 'readiness' | 'settled' }>;

export class Guarantees {
  private readonly changes: readonly HostChange[];
  private readonly nodes: readonly { node: string; host: number; from: number; to: number }[];
  private readonly ends = new Map<number, number>();

  constructor(private readonly history: History) {
    const ended = new Map(history.of('ended').map((entry) => [entry.node, entry]));
    this.nodes = history.of('began').map(({ node, host, t }) => ({
      node,
      host,
      from: t,
      to: ended.get(node)?.t0 ?? Infinity,
    }));
    this.changes = [...history.of('ended'), ...history.of('readiness'), ...history.of('settled')].sort(
      (one, other) => timeOf(one) - timeOf(other),
    );
  }

  /** True if the operation was acknowledged and must still exist at `t`. */
  isGuaranteed(operation: Operation, t: number): boolean {
    return operation.outcome === 'ok' && operation.kind !== 'read' && t < this.endOf(operation);
  }

  /** Time at which the guarantee ended; infinite if it still holds. */
  endOf(operation: Operation): number {
    const known = this.ends.get(operation.id);
    if (known !== undefined) return known;
    const end = this.history.profile.disk ? this.followDisks(operation) : this.follow(operation);
    this.ends.set(operation.id, end);
    return end;
  }

  /** R1. Without a quorum, only the disk of the writer is known to have it, until the nodes are equal. */
  private followDisks({ host, ack, t0 }: Operation): number {
    const { history } = this;
    if (ack === 'quorum' && history.profile.voters !== 'none') return Infinity;
    const end = history.of('diskReplaced').find((disk) => disk.host === host && disk.t > t0)?.t ?? Infinity;
    return history.of('settled').some(({ equalAt }) => equalAt !== null && equalAt > t0 && equalAt < end)
      ? Infinity
      : end;
  }

  private follow({ host, ack, t0, t1 }: Operation): number {
    const { history } = this;
    const isShared = ack === 'quorum' && history.profile.voters !== 'none';
    let held = isShared ? history.quorum : 1;
    const received = history.reach.earliest(host, t0);
    let holders = isShared
      ? new Set(
          this.nodes
            .filter(({ from, to }) => from < t1 && to > t0)
            .map((one) => one.host)
            .filter((other) => (received.get(other) ?? Infinity) <= t1),
        )
      : new Set([host]);
    const lost = new Set<number>();
    for (const turn of this.changes) {
      if (timeOf(turn) < t0) continue;
      if (turn.type === 'ended') {
        if (holders.has(turn.host)) lost.add(turn.host);
        if (lost.size >= held) return turn.t0;
      } else if (turn.type === 'readiness') {
        if (turn.isReady && lost.has(turn.host) && this.hasCopied(turn, holders, lost, held))
          lost.delete(turn.host);
      } else if (turn.type === 'settled' && turn.equalAt !== null) {
        // All nodes hold it now. A later loss of a majority at one time may still remove it.
        holders = new Set(turn.states.map((state) => state.host));
        held = history.quorum;
        lost.clear();
      }
    }
    return Infinity;
  }

  /** True if a holder had a stable connection to the new process from its start until it was ready. */
  private hasCopied(
    { node, host, t1 }: Extract<HostChange, { type: 'readiness' }>,
    holders: ReadonlySet<number>,
    lost: ReadonlySet<number>,
    held: number,
  ): boolean {
    const { history } = this;
    const since = this.nodes.find((one) => one.node === node)?.from ?? 0;
    const isThere = (other: number) =>
      history.reach.isSound(host, other, since, t1) &&
      this.nodes.some((one) => one.host === other && one.from < since && one.to > t1) &&
      history.of('halt').every((halt) => halt.host !== other || halt.t1 < since || halt.t0 > t1);
    const outOfReach = [...holders].filter((other) => lost.has(other) || !isThere(other));
    return outOfReach.length < held;
  }
}

function timeOf(turn: HostChange): number {
  if (turn.type === 'ended') return turn.t0;
  return turn.type === 'readiness' ? turn.t1 : (turn.equalAt ?? Infinity);
}
