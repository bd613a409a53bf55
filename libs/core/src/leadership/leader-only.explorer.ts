/** Binds leader-only methods to the leadership of their application (N3), and finds out whether it needs a leader (L16). */
import { Inject, Injectable } from '@nestjs/common';
import { HandlerExplorer } from '../node/events/handler.explorer.js';
import { classNameOf, methodsOf, prototypeOf } from '../methods/methods.js';
import { ClusterLeadership, unwrapLeadership } from './cluster-leadership.js';
import { bindLeadership } from './leader-only.decorator.js';
import { electionOf, hasSubscription, isLeaderOnly, needsLeader } from './leader-only.rules.js';
import { isNestTimer } from '../host/handler-metadata.js';

@Injectable()
export class LeaderOnlyExplorer {
  /** Names a method of the application that needs a leader, or else a class that injects `ClusterLeadership`. */
  get work(): string | undefined {
    return this.method ?? this.injector;
  }

  private method: string | undefined;
  private injector: string | undefined;

  constructor(
    @Inject(HandlerExplorer) explorer: HandlerExplorer,
    @Inject(ClusterLeadership) offered: ClusterLeadership,
  ) {
    const leadership = unwrapLeadership(offered);
    const noteWork = (owner: string, name: PropertyKey, method: object): void => {
      if (needsLeader(method)) this.method ??= `${owner}.${String(name)}()`;
    };
    // A job or a timer enters its election by itself, unless it is disabled.
    const enterElection = (method: object): void => {
      if (!hasSubscription(method, 'cron') && !isNestTimer(method)) electionOf(method, leadership);
    };
    explorer.inspect({
      type: (type) => {
        const parameters: unknown = Reflect.getMetadata('design:paramtypes', type);
        const owner = String(Reflect.get(type, 'name'));
        if (
          type !== LeaderOnlyExplorer &&
          Array.isArray(parameters) &&
          parameters.includes(ClusterLeadership)
        )
          this.injector ??= `${owner}, which injects ClusterLeadership,`;
        // This node is a candidate in the elections of request-scoped classes before their first instance exists.
        for (const [name, method] of methodsOf(Reflect.get(type, 'prototype'))) {
          noteWork(owner, name, method);
          enterElection(method);
        }
      },
      decorated: (instance) => {
        for (const [name, method] of methodsOf(prototypeOf(instance))) {
          noteWork(classNameOf(instance), name, method);
          if (!isLeaderOnly(method)) continue;
          bindLeadership(instance, offered);
          enterElection(method);
        }
      },
    });
  }
}
