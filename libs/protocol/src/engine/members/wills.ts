/**
 * The last wills among the sessions (G10). A will says that one incarnation has ended. That stays true, so it may arrive late or never.
 * Only the first will of a minute hands work over, because the work itself may be what ends each process that takes it.
 */
import type { LeaseRecord } from '../../lease-register/lease-record.js';
import { isObserver, type NodeInfo } from '../../node.js';

/** Time for which the engine keeps a will, in milliseconds. */
export const WILL_MS = 60_000;

const WILL = /^ended (\S+)( observer)?$/;

/** The entry that this node stores among the sessions when its process ends. An observer has no work, so its will delays no other. */
export function willOf(node: NodeInfo): string {
  return `ended ${node.incarnation}${isObserver(node) ? ' observer' : ''}`;
}

export class Wills {
  /** By incarnation. */
  private known = new Map<string, 'first' | 'repeated'>();

  /** Returns true if the work of a further process has become free. */
  takeSessions(leftMsByEntry: ReadonlyMap<string, number>): boolean {
    const stored = [...leftMsByEntry].flatMap(([entry, leftMs]) => {
      const [, node, observer] = WILL.exec(entry) ?? [];
      return node === undefined ? [] : { node, leftMs: observer === undefined ? leftMs : undefined };
    });
    const firstMs = Math.min(...stored.map(({ leftMs = Infinity }) => leftMs));
    const before = this.known;
    this.known = new Map(
      stored.map(({ node, leftMs = firstMs }) => [node, leftMs > firstMs ? 'repeated' : 'first']),
    );
    return stored.some(({ node }) => this.freesWork(node) && before.get(node) !== 'first');
  }

  hasEnded(node: string): boolean {
    return this.known.has(node);
  }

  freesWork(node: string): boolean {
    return this.known.get(node) === 'first';
  }

  /** A will counts like a release by its writer. The version and the era stay, so a record of an earlier era still permits nothing. */
  applyTo(lease: LeaseRecord): LeaseRecord {
    const isFree = lease.holder !== null && this.freesWork(lease.holder.incarnation);
    return isFree ? { ...lease, holder: null, isGivenBack: true } : lease;
  }
}
