/** Spans of messages and requests, with the names and attributes of OpenTelemetry's conventions for messaging. */
import { isTracing, traced } from '../telemetry/traced.js';
import { isHousekeeping } from '../channels/bus/own-topics.js';

/** The span of a call of `ClusterBus`. The handlers of its messages become children of this span. */
export function tracedCall<Result>(
  operation: 'publish' | 'send' | 'request' | 'ask',
  topic: string,
  call: () => Result,
): Result {
  if (!isTracing() || isHousekeeping(topic)) return call();
  return traced(
    `${operation} ${topic}`,
    { kind: 'producer', attributes: attributesOf('send', operation, topic) },
    call,
  );
}

/** The span of a handler. `parent` is the `traceparent` that came with the message. */
export function tracedHandler<Result>(topic: string, parent: string, handle: () => Result): Result {
  if (!isTracing() || isHousekeeping(topic)) return handle();
  return traced(
    `process ${topic}`,
    { kind: 'consumer', attributes: attributesOf('process', 'process', topic), parent },
    handle,
  );
}

function attributesOf(type: 'send' | 'process', operation: string, topic: string) {
  return {
    'messaging.system': 'nest_cluster',
    'messaging.operation.type': type,
    'messaging.operation.name': operation,
    'messaging.destination.name': topic,
  };
}
