/**
 * The last events about the cluster, also from before the start of the node. They show what happened before the page was opened. Events
 * about entries, members of groups and single nodes that are only suspected are not kept, because there are too many.
 */
import { Inject, Injectable, type OnApplicationShutdown, type OnModuleInit } from '@nestjs/common';
import { Cluster, type ClusterEvent, type ClusterEventType } from '@nest-cluster/core';
import {
  isRecord,
  NODE_RUNTIME,
  OWN_EVENTS,
  RUNTIME,
  type Runtime,
  type EventDispatcher,
} from '@nest-cluster/core/internal';
import { KeyMask } from '../access/key-mask.js';
import { NodeRpc } from '../peers/node-rpc.js';
import { EventHub } from './event-hub.js';
import { eventData, type EventData } from './event-record.js';
import { JobEvents } from './job-events.js';
import { Joining, type ToldHistory } from './joining.js';
import { continueStory, isNews, joinEvents } from './story.js';

/** Maximum number of events. They take less than 1 MB. */
export const HISTORY_MAX = 500;
/** The actions of operators on all nodes have their own room, so that many of them push out no failure. */
const ACTIONS_MAX = 200;

const KEPT: readonly ClusterEventType[] = [
  'nodeUp',
  'nodeDown',
  'stateChanged',
  'leaderChanged',
  'leadershipLost',
  'partitionDetected',
  'partitionHealed',
  'storeReady',
  'nameTaken',
  'nameFreed',
  'quorumRaised',
  'decisionsLost',
  'managementAction',
];

@Injectable()
export class EventHistory implements OnModuleInit, OnApplicationShutdown {
  private kept: EventData[] = [];
  private actions: EventData[] = [];
  private readonly subscriptions: (() => void)[] = [];
  /** Wall clock from which the history is complete. */
  private since: number;
  /** The end of this node's last term. */
  private termEnd: EventData | undefined;

  constructor(
    @Inject(Cluster) private readonly cluster: Cluster,
    @Inject(OWN_EVENTS) private readonly events: EventDispatcher,
    @Inject(NodeRpc) private readonly rpc: NodeRpc,
    @Inject(EventHub) hub: EventHub,
    @Inject(JobEvents) private readonly jobs: JobEvents,
    @Inject(KeyMask) private readonly mask: KeyMask,
    @Inject(Joining) joining: Joining,
    @Inject(RUNTIME) private readonly runtime: Runtime = NODE_RUNTIME,
  ) {
    this.since = runtime.wall();
    joining.histories.subscribe((told) => this.takeHistory(told));
    rpc.onNews('termEnd', (end) => isRecord(end) && this.keepTermEnd(end));
    rpc.onNews('action', (action) => {
      if (!isRecord(action)) return;
      this.keepAction(action);
      hub.publishEvent(action);
    });
  }

  onModuleInit(): void {
    const keep = (event: ClusterEvent): void => this.keep(event);
    for (const type of KEPT)
      this.subscriptions.push(this.events.subscribe(type, keep, 'the management history'));
  }

  onApplicationShutdown(): void {
    for (const end of this.subscriptions.splice(0)) end();
  }

  list(): { readonly since: number; readonly events: readonly EventData[] } {
    return {
      since: this.since,
      events: [...this.kept, ...this.actions, ...this.jobs.list()].sort(
        (one, other) => Number(one['at']) - Number(other['at']),
      ),
    };
  }

  /** When the state or the leader has last changed, as far as the history goes back. */
  findLastChange(type: 'stateChanged' | 'leaderChanged'): number {
    return Number(this.kept.findLast((event) => event['type'] === type)?.['at'] ?? this.since);
  }

  private takeHistory({ since, events, older }: ToldHistory): void {
    const isAction = ({ type }: EventData): boolean => type === 'managementAction';
    const told = events.filter((event) => !isAction(event) && KEPT.some((type) => type === event['type']));
    this.kept = continueStory(told, this.kept, new Set(older.map(({ incarnation }) => incarnation)));
    this.actions = joinEvents(events.filter(isAction), this.actions).slice(-ACTIONS_MAX);
    this.jobs.takeEarlier(events);
    this.since = Math.min(since, this.since);
    this.dropOldest();
  }

  private keepAction(action: EventData): void {
    if (this.actions.push(action) > ACTIONS_MAX) this.actions.shift();
  }

  /** It is only news if this node has taken the term for begun after it had ended. */
  private keepTermEnd(end: EventData): void {
    const isOfTerm = ({ leader, token }: EventData): boolean =>
      (isRecord(leader) ? leader['token'] : token) === end['token'];
    const last = this.kept.findLast(isOfTerm);
    if (last?.['type'] === 'leaderChanged' && Number(last['at']) > Number(end['at'])) this.kept.push(end);
    this.dropOldest();
  }

  private keep(event: ClusterEvent): void {
    const data = eventData(event, this.cluster.isStarted ? this.cluster.self.name : '', this.mask);
    if (event.type === 'managementAction') {
      this.keepAction(data);
      return this.rpc.publishNews('action', data);
    }
    if (event.type === 'leadershipLost') this.termEnd = data;
    else if (isNews(this.kept, data)) this.kept.push(data);
    // After an outage, nodes still read the lease of a term that has ended. Only its leader knows when, and could not tell them then.
    if (event.type === 'leaderChanged' && event.leader && this.termEnd) {
      this.rpc.publishNews('termEnd', this.termEnd);
      this.keepTermEnd(this.termEnd);
    }
    this.dropOldest();
  }

  private dropOldest(): void {
    if (this.kept.length <= HISTORY_MAX) return;
    this.kept = this.kept.slice(-HISTORY_MAX);
    this.since = Number(this.kept[0]?.['at'] ?? this.since);
  }
}
