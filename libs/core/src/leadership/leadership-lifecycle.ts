/** Takes part in the election of the leader with each incarnation of this node. */
import { Inject, Injectable } from '@nestjs/common';
import type { NodeInfo } from '@nest-cluster/protocol';
import type { LeadershipSelf } from '../backend/leadership-provider.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { isCounted } from '../node/past-incarnations.js';
import { OWN_LEADERSHIP, RESOLVED_OPTIONS } from '../node/tokens.js';
import type { MainLeadership } from './main-leadership.js';
import { LocalNode } from '../node/local-node.js';
import type { RunningNode } from '../node/node-part.js';
import { isStopping, rankOf } from './rank.js';
import { WorkHold } from './work-hold.js';

@Injectable()
export class LeadershipLifecycle {
  constructor(
    @Inject(RESOLVED_OPTIONS) options: ResolvedOptions,
    @Inject(OWN_LEADERSHIP) leadership: MainLeadership,
    @Inject(LocalNode) node: LocalNode,
    @Inject(WorkHold) hold: WorkHold,
  ) {
    node.register('leadership', {
      elect: (self, running) =>
        leadership.start(running.leadership, candidateOf(self, running, node, hold, options), running.listed),
      drain: () => {
        for (const election of [leadership, ...leadership.entered.values()]) election.goLast();
      },
      handOver: async (timeoutMs) => {
        const leftMs = await leadership.finishCalls(timeoutMs);
        if (node.started().plane.view().members.filter(isCounted).length <= 1)
          return leadership.endLastTerm(leftMs);
        await leadership.endLeaderWork(leftMs);
        // The next leader may need the vote of this node (L6).
        await leadership.successorKnown();
      },
      stop: () => leadership.stop(),
    });
  }
}

export function candidateOf(
  { name, incarnation }: NodeInfo,
  running: RunningNode,
  node: Pick<LocalNode, 'isOpen'>,
  hold: WorkHold,
  { cluster, priority, leadership: { candidate } }: ResolvedOptions,
): LeadershipSelf {
  return {
    cluster,
    name,
    incarnation,
    priority,
    candidate,
    rank: (but, isHandover) => rankOf(running, hold, node.isOpen, but, isHandover),
    isStopping: (holder) => isStopping(running, holder),
  };
}
