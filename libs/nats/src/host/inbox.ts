/** Reads the private options of a connection. */
import { createInbox, type NatsConnection } from '@nats-io/transport-node';
import { isRecord } from '@nest-cluster/core/engine';

/** The connection may have a prefix of its own, because its user may subscribe to nothing else. */
export function inboxOf(connection: NatsConnection): string {
  const options: unknown = Reflect.get(connection, 'options');
  const prefix = isRecord(options) ? options['inboxPrefix'] : undefined;
  return createInbox(typeof prefix === 'string' ? prefix : undefined);
}
