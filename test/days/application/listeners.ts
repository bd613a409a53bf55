/** The recipes for work that never ends, and for following the members. */
import {
  ClusterLeadership,
  OnElectionAcquired,
  OnElectionLost,
  OnLeadershipAcquired,
  OnLeadershipLost,
  OnNodeDown,
  OnNodeUp,
  type ElectionAcquiredEvent,
  type LeadershipAcquiredEvent,
  type NodeDownEvent,
  type NodeUpEvent,
} from '@nest-cluster/core';
import { Injectable, type Type } from '@nestjs/common';
import type { Right } from '../story/notes.js';
import type { Surroundings } from './surroundings.js';

export function defineListeners({ note, story, isApi }: Surroundings): Type[] {
  function connect(right: Right, { signal, token }: LeadershipAcquiredEvent | ElectionAcquiredEvent): void {
    note({ type: 'turned', subject: right, isOn: true });
    if (signal.aborted) return;
    note({ type: 'took', right, token });
    signal.addEventListener('abort', () => note({ type: 'gave', right, token }));
  }

  class Feed {
    @OnLeadershipAcquired()
    connect(event: LeadershipAcquiredEvent): void {
      connect('feed', event);
    }

    @OnLeadershipLost()
    noteLoss(): void {
      note({ type: 'turned', subject: 'feed', isOn: false });
    }
  }

  @Injectable()
  class Prices {
    constructor(private readonly leadership: ClusterLeadership) {}

    onApplicationBootstrap(): void {
      this.leadership.election('prices');
    }

    @OnElectionAcquired('prices')
    connect(event: ElectionAcquiredEvent): void {
      connect('prices', event);
    }

    @OnElectionLost('prices')
    noteLoss(): void {
      note({ type: 'turned', subject: 'prices', isOn: false });
    }
  }

  class Peers {
    @OnNodeUp()
    add({ node }: NodeUpEvent): void {
      note({ type: 'turned', subject: node.name, isOn: true });
    }

    @OnNodeDown()
    remove({ node, reason }: NodeDownEvent): void {
      note({ type: 'turned', subject: node.name, isOn: false, reason });
    }
  }

  const { recipes } = story;
  return [
    Peers,
    ...(recipes.includes('feed') ? [Feed] : []),
    ...(recipes.includes('prices') && !isApi ? [Prices] : []),
  ];
}
