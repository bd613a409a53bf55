/** What an application can do with the events of its node. */
import { Inject, Injectable, Optional } from '@nestjs/common';
import type { Observable } from 'rxjs';
import { OWN_EVENTS } from '../tokens.js';
import type { ClusterEvent } from './cluster-event.js';
import { EventDispatcher, type ClusterEventOf, type ListenedType } from './event-dispatcher.js';

/**
 * All events of the cluster and its store, for subscribed functions and `events$`. Decorated handlers such as
 * `@OnNodeUp()` receive the same events. Each listener receives events in order. An error in a listener is
 * logged and does not affect the others. Up to 10,000 events are queued for a slow listener, and then the latest one of each key.
 */
@Injectable()
export class ClusterEvents {
  /**
   * All events but `cronEnded`. Completes when the application shuts down. Errors in subscribers are not caught, as usual
   * with rxjs.
   */
  readonly events$: Observable<ClusterEvent>;

  constructor(
    @Optional() @Inject(OWN_EVENTS) private readonly dispatcher: EventDispatcher = new EventDispatcher(),
  ) {
    this.events$ = dispatcher.events$;
  }

  /**
   * Calls the listener for each new event of the type, or of every type but `handlerFailed` and `cronEnded` with `*`. If it returns a promise, the
   * next event is delivered after it has settled. Subscribing the same
   * listener twice to one type has no effect. `label` names the listener in the log. Returns a function that
   * ends the subscription.
   */
  subscribe<Type extends ListenedType>(
    type: Type,
    listener: (event: ClusterEventOf<Type>) => unknown,
    label?: string,
  ): () => void {
    return this.dispatcher.subscribe(type, listener, label);
  }

  /** Returns true if the subscription existed. Drops its queued events. */
  unsubscribe<Type extends ListenedType>(
    type: Type,
    listener: (event: ClusterEventOf<Type>) => unknown,
  ): boolean {
    return this.dispatcher.unsubscribe(type, listener);
  }
}
