/** What each node can do as a leader: its elections by name, and its methods that other nodes skip. Nodes of 0.2 announce neither. */
import { Inject, Injectable } from '@nestjs/common';
import { EphemeralEntries, type EphemeralSpace } from '../../planes/index.js';
import { subscriptionsOf } from '../events/handler.decorators.js';
import { HandlerExplorer } from '../events/handler.explorer.js';
import { isSkippedUnlessLeader } from '../leadership/leader-only.rules.js';
import { classNameOf, methodsOf, prototypeOf } from '../methods.js';
import { attempt } from '../node/attempt.js';
import { LocalNode } from '../node/local-node.js';

/** The entry which says that a node announces its offers. */
const KNOWN = '';

@Injectable()
export class LeaderOffers {
  private readonly methods = new Set<string>();
  private readonly byNode = new Map<string, Set<string>>();
  private readonly space: EphemeralSpace;

  constructor(
    @Inject(EphemeralEntries) entries: EphemeralEntries,
    @Inject(HandlerExplorer) explorer: HandlerExplorer,
    @Inject(LocalNode) node: LocalNode,
  ) {
    this.space = entries.space('leader', {
      written: ({ node: { incarnation }, key }) =>
        void this.byNode.set(incarnation, (this.byNode.get(incarnation) ?? new Set<string>()).add(key)),
      deleted: ({ node: { incarnation }, key }) => {
        const keys = this.byNode.get(incarnation);
        if (keys?.delete(key) === true && keys.size === 0) this.byNode.delete(incarnation);
      },
    });
    explorer.inspect({ instance: (instance) => this.offerMethods(instance) });
    node.register('leader offers', { bound: () => this.offer(KNOWN) });
  }

  offerElection(election: string): void {
    this.offer(`election:${election}`);
  }

  isCandidate(incarnation: string, election: string): boolean {
    return this.byNode.get(incarnation)?.has(`election:${election}`) ?? false;
  }

  /** A node that announces nothing may take part in any election. */
  mayBeCandidate(incarnation: string, election: string): boolean {
    return !this.byNode.get(incarnation)?.has(KNOWN) || this.isCandidate(incarnation, election);
  }

  /** The methods of this node that the other one is known to lack. */
  methodsMissingOn(incarnation: string): readonly string[] {
    const keys = this.byNode.get(incarnation);
    return keys?.has(KNOWN) ? [...this.methods].filter((label) => !keys.has(`method:${label}`)) : [];
  }

  private offerMethods(instance: object): void {
    for (const [name, method] of methodsOf(prototypeOf(instance))) {
      // Jobs have a warning of their own.
      if (!isSkippedUnlessLeader(method) || subscriptionsOf(method).some(({ type }) => type === 'cron'))
        continue;
      const label = `${classNameOf(instance)}.${String(name)}()`;
      this.methods.add(label);
      this.offer(`method:${label}`);
    }
  }

  private offer(key: string): void {
    void attempt('announce what it does as a leader', () => this.space.write(key, null));
  }
}
