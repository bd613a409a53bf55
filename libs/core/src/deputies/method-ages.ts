/**
 * For how long the cluster has had each leader-only method. The leader and the nodes that ask it tell each other, so a deploy that replaces
 * all processes in turn does not make two kinds of them wait again (L24).
 */
import { Inject, Injectable } from '@nestjs/common';
import { APART_MS, mayBeRenamed, type DeclaredMethod } from '@nest-cluster/protocol';
import { ClusterClock } from '../coordination/cluster-clock.js';
import { LeaderOffers } from '../elections/leader-offers.js';
import type { MethodTimes } from './messages.js';

interface Age {
  readonly since: number;
  readonly seenAt: number;
  readonly method: DeclaredMethod;
}

@Injectable()
export class MethodAges {
  private readonly known = new Map<string, Age>();

  constructor(
    @Inject(LeaderOffers) private readonly offers: LeaderOffers,
    @Inject(ClusterClock) private readonly clock: ClusterClock,
  ) {}

  measureAge(label: string): number {
    const now = this.clock.now();
    return now - (this.known.get(label)?.since ?? now);
  }

  /** Adds what another node knows, and returns what this one knows now. A method that no node has had for ten minutes is forgotten. */
  merge(times: MethodTimes): MethodTimes {
    const [{ known, offers }, now, told] = [this, this.clock.now(), new Map(times)];
    for (const [label, { seenAt }] of known) if (now > seenAt + APART_MS.sameKind) known.delete(label);
    const gone = new Map(known);
    for (const { node } of offers.listOfferers())
      for (const label of offers.listMethods(node.incarnation)) {
        const { since = now, method = offers.describeMethod(label, node.incarnation) } =
          known.get(label) ?? {};
        known.set(label, {
          since: Math.min(node.startedAt, since, told.get(label) ?? now),
          seenAt: now,
          method,
        });
        gone.delete(label);
      }
    // A method is as old as its former name, once no node has that any more.
    for (const former of gone.values())
      for (const [label, age] of known)
        if (!gone.has(label) && former.since < age.since && mayBeRenamed(age.method, former.method))
          known.set(label, { ...age, since: former.since });
    return Array.from(known, ([label, { since }]) => [label, since]);
  }
}
