/**
 * Keeps messages from decorated methods until the bootstrap hooks have ended (N10). They wait in the bounded queue of their handler.
 * A hook that sends a message may be waiting for a reply, so that opens the gate too.
 */
import type { ClusterMessage } from './cluster-message.js';

type Handle = (message: ClusterMessage) => unknown;

export class MessageGate {
  private isOpen = false;
  /** Resolves with whether the waiting messages are delivered. */
  private readonly delivery = Promise.withResolvers<boolean>();

  open(): void {
    if (!this.isOpen) this.delivery.resolve(true);
    this.isOpen = true;
  }

  /** The application closes. If it has not started, its methods get no message. */
  abandon(): void {
    this.delivery.resolve(false);
  }

  guard(handle: Handle): Handle {
    return (message) =>
      this.isOpen || message.isRequest
        ? handle(message)
        : this.delivery.promise.then((delivers) => delivers && handle(message));
  }
}
