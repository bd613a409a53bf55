/** Binds leader-only methods to the leadership of their application (N3). */
import { Inject, Injectable } from '@nestjs/common';
import { HandlerExplorer } from '../events/handler.explorer.js';
import { methodsOf, prototypeOf } from '../methods.js';
import { ClusterLeadership } from './cluster-leadership.js';
import { bindLeadership } from './leader-only.decorator.js';
import { electionOf, hasSubscription, isLeaderOnly, isNestTimer } from './leader-only.rules.js';

@Injectable()
export class LeaderOnlyExplorer {
  /** The application has leader-only methods, or injects `ClusterLeadership`. */
  isUsed = false;

  constructor(
    @Inject(HandlerExplorer) explorer: HandlerExplorer,
    @Inject(ClusterLeadership) leadership: ClusterLeadership,
  ) {
    // A job or a timer enters its election by itself, unless it is disabled.
    const enterElection = (method: object): void => {
      if (!hasSubscription(method, 'cron') && !isNestTimer(method)) electionOf(method, leadership);
    };
    explorer.inspect({
      type: (type) => {
        const parameters: unknown = Reflect.getMetadata('design:paramtypes', type);
        if (type !== LeaderOnlyExplorer && Array.isArray(parameters))
          this.isUsed ||= parameters.includes(ClusterLeadership);
        // This node is a candidate in the elections of request-scoped classes before their first instance exists.
        for (const [, method] of methodsOf(Reflect.get(type, 'prototype'))) enterElection(method);
      },
      decorated: (instance) => {
        for (const [, method] of methodsOf(prototypeOf(instance))) {
          if (!isLeaderOnly(method)) continue;
          this.isUsed = true;
          bindLeadership(instance, leadership);
          enterElection(method);
        }
      },
    });
  }
}
