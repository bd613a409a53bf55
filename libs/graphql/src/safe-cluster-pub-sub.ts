import { Inject, Injectable } from '@nestjs/common';
import { ClusterBus } from '@nest-cluster/core';
import { ClusterPubSub, type Topics } from './cluster-pub-sub.js';

/**
 * The replacement for the `PubSub` of `graphql-subscriptions`. As there, `publish()` never rejects, so a payload from a user cannot
 * end the process of a caller that does not wait.
 */
@Injectable()
export class SafeClusterPubSub extends ClusterPubSub {
  constructor(@Inject(ClusterBus) private readonly reporter: ClusterBus<Topics>) {
    super(reporter);
  }

  /** Sends an event. If that is not possible, the error goes to the log and to `@OnHandlerFailed()`. */
  override publish(trigger: string, payload: unknown): Promise<void> {
    return super.publish(trigger, payload).catch((error: unknown) => {
      // A mock of the bus has no events.
      this.reporter.internals?.events.emitFailure(error, 'message', 'SafeClusterPubSub.publish()', trigger);
    });
  }
}
