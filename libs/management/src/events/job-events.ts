/**
 * The last failed, missed and interrupted runs of all nodes. Only the node of a run emits its event, so it tells the others. They have
 * their own room in the history, because thousands of schedules can fail at once.
 */
import { Inject, Injectable, type OnApplicationShutdown, type OnModuleInit } from '@nestjs/common';
import { Cluster, type ClusterEvent, type ClusterEventType } from '@nest-cluster/core';
import {
  isRecord,
  OWN_EVENTS,
  RUNTIME,
  type Cancel,
  type Runtime,
  type EventDispatcher,
} from '@nest-cluster/core/internal';
import { KeyMask } from '../access/key-mask.js';
import { NodeRpc } from '../peers/node-rpc.js';
import { EventHub } from './event-hub.js';
import { eventData, type EventData } from './event-record.js';
import { joinEvents } from './story.js';

const TYPES: readonly ClusterEventType[] = ['cronFailed', 'cronMissed', 'cronInterrupted'];
const KEPT_MAX = 200;
/** The events of this many milliseconds travel in one message. */
const BATCH_MS = 500;
/** Of further events in a batch, only the number stays, in the field `omitted` of the last one. */
const BATCH_MAX = 50;

@Injectable()
export class JobEvents implements OnModuleInit, OnApplicationShutdown {
  private kept: readonly EventData[] = [];
  private batch: EventData[] = [];
  private omitted = 0;
  private cancelBatch: Cancel | undefined;
  private subscriptions: readonly (() => void)[] = [];

  constructor(
    @Inject(Cluster) private readonly cluster: Cluster,
    @Inject(OWN_EVENTS) private readonly events: EventDispatcher,
    @Inject(NodeRpc) private readonly rpc: NodeRpc,
    @Inject(EventHub) hub: EventHub,
    @Inject(KeyMask) private readonly mask: KeyMask,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    rpc.onNews('jobEvents', (batch) => {
      const told = (Array.isArray(batch) ? batch.slice(0, BATCH_MAX) : []).filter(isRecord).filter(isOfJob);
      this.keepEvents(told);
      for (const event of told) hub.publishEvent(event);
    });
  }

  onModuleInit(): void {
    this.subscriptions = TYPES.map((type) =>
      this.events.subscribe(type, (event) => this.collectEvent(event), 'the management history'),
    );
  }

  onApplicationShutdown(): void {
    for (const end of this.subscriptions) end();
    this.cancelBatch?.();
  }

  list(): readonly EventData[] {
    return [...this.kept, ...this.batch];
  }

  /** Takes those of jobs from the history of an older node. */
  takeEarlier(events: readonly EventData[]): void {
    this.kept = joinEvents(events.filter(isOfJob), this.kept).slice(-KEPT_MAX);
  }

  private collectEvent(event: ClusterEvent): void {
    this.cancelBatch ??= this.runtime.background(BATCH_MS, () => this.sendBatch());
    if (this.batch.length < BATCH_MAX) this.batch.push(eventData(event, this.cluster.self.name, this.mask));
    else this.omitted++;
  }

  private sendBatch(): void {
    const { batch, omitted } = this;
    if (omitted > 0) batch.push({ ...batch.pop(), omitted });
    this.batch = [];
    this.omitted = 0;
    this.cancelBatch = undefined;
    this.keepEvents(batch);
    this.rpc.publishNews('jobEvents', batch);
  }

  private keepEvents(events: readonly EventData[]): void {
    this.kept = [...this.kept, ...events].slice(-KEPT_MAX);
  }
}

function isOfJob(event: EventData): boolean {
  return TYPES.some((type) => type === event['type']);
}
