/**
 * The clients of the event stream, and the recent events. The hub subscribes to events only while there are
 * clients, and for some time after the last one. Otherwise each write would cost time for a closed page.
 */
import type { ServerResponse } from 'node:http';
import { Inject, Injectable, type BeforeApplicationShutdown } from '@nestjs/common';
import { Cluster } from '@nest-cluster/core';
import {
  NODE_RUNTIME,
  OWN_EVENTS,
  RUNTIME,
  type Cancel,
  type Runtime,
  type EventDispatcher,
} from '@nest-cluster/core/internal';
import { KeyMask } from '../access/key-mask.js';
import { unavailable } from '../http/problem.js';
import { RESOLVED_MANAGEMENT, type ResolvedManagement } from '../management-options.js';
import { EventClient } from './event-client.js';
import { eventData, type EventData } from './event-record.js';
import { EventRing, frame } from './event-ring.js';
import { Joining } from './joining.js';

/** Time for which events are kept after the last client has gone, in milliseconds. */
const LINGER_MS = 300_000;

@Injectable()
export class EventHub implements BeforeApplicationShutdown {
  private readonly clients = new Set<EventClient>();
  private ring: EventRing | undefined;
  private unsubscribe: (() => void) | undefined;
  private lingering: Cancel | undefined;
  private isClosing = false;

  constructor(
    @Inject(Cluster) private readonly cluster: Cluster,
    @Inject(OWN_EVENTS) private readonly events: EventDispatcher,
    @Inject(RESOLVED_MANAGEMENT) private readonly management: ResolvedManagement,
    @Inject(KeyMask) private readonly mask: KeyMask,
    @Inject(Joining) private readonly joining: Joining,
    @Inject(RUNTIME) private readonly runtime: Runtime = NODE_RUNTIME,
  ) {}

  /**
   * Throws if there are too many clients, or if the application closes. Must be called before the response
   * begins.
   */
  assertRoom(): void {
    if (this.isClosing) throw unavailable('this application closes; follow the events of another node');
    const { eventClientsMax } = this.management;
    if (this.clients.size >= eventClientsMax)
      throw unavailable(`${eventClientsMax} clients follow the events already`);
  }

  /** @param lastId id of the client's last event, if it sent one */
  follow(response: ServerResponse, lastId: string | undefined, maySeeValues: boolean): void {
    const ring = this.listen();
    const client = new EventClient(response, maySeeValues, (gone) => this.forget(gone));
    this.clients.add(client);
    client.open();
    // The response has no body, so it would never begin or end.
    if (response.req.method === 'HEAD') return client.close();
    const missed = lastId === undefined ? [] : ring.after(lastId);
    if (lastId === undefined || missed === undefined) {
      const reason = lastId === undefined ? 'start' : 'missed';
      client.send(
        frame(missed === undefined ? 'reset' : 'hello', { reason, self: this.name() }, ring.lastId),
      );
    }
    for (const event of missed ?? []) if (!client.sendEvent(event)) return;
  }

  /** Open streams would prevent the HTTP server from closing. Clients reconnect while it still listens. */
  beforeApplicationShutdown(): void {
    this.isClosing = true;
    for (const client of this.clients) client.close();
    this.stop();
  }

  private listen(): EventRing {
    this.lingering?.();
    this.lingering = undefined;
    const ring = (this.ring ??= new EventRing(this.mask));
    this.unsubscribe ??= this.events.subscribe(
      '*',
      (event) =>
        this.publishEvent({
          ...eventData(event, this.name(), this.mask),
          ...(this.joining.isActive && { joining: true }),
        }),
      'the management events',
    );
    return ring;
  }

  publishEvent(data: EventData): void {
    const event = this.ring?.add(String(data['type']), data);
    if (event) for (const client of this.clients) client.sendEvent(event);
  }

  private forget(client: EventClient): void {
    if (!this.clients.delete(client) || this.clients.size > 0 || this.ring === undefined) return;
    this.lingering = this.runtime.background(LINGER_MS, () => this.stop());
  }

  private stop(): void {
    this.lingering?.();
    this.unsubscribe?.();
    this.unsubscribe = undefined;
    this.ring = undefined;
  }

  private name(): string {
    return this.cluster.isStarted ? this.cluster.self.name : '';
  }
}
