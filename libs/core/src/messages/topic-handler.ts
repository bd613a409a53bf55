/** Calls a decorated method for the bus. A request to `LEADER` runs as leader work, or not at all (B3). */
import { isHousekeeping } from '../channels/bus/own-topics.js';
import { isStream } from '../channels/bus/stream-writer.js';
import { RequestRefusal, type TopicHandler } from '../channels/bus/topic-handlers.js';
import { starGlob } from '../channels/bus/topic-pattern.js';
import type { Received } from '../channels/bus/received.js';
import { codeOf, isPromiseLike } from '../support/unknown-value.js';
import type { MessageSubscription } from './message.decorators.js';
import type { NodeLeadership } from '../leadership/node-leadership.js';
import { ClusterMessage } from './cluster-message.js';
import { tracedHandler } from './traced-message.js';
import { TextLogger } from '../telemetry/text-logger.js';
import { inCleanContext } from '../support/clean-context.js';
import { endOf, isAbortOf } from '../methods/application-call.js';
import { runFrom, type CallOrigin } from '../methods/call-origin.js';
import type { EventDispatcher } from '../node/events/event-dispatcher.js';

const logger = new TextLogger('ClusterBus');

export function topicHandler(
  { topic, concurrency }: MessageSubscription,
  leadership: NodeLeadership | ((body: unknown) => NodeLeadership),
  label: string,
  handle: (message: ClusterMessage) => unknown,
  events?: EventDispatcher,
): TopicHandler {
  const name = `${label} of ${topic}`;
  return {
    topic,
    name,
    glob: topic.includes('*') ? starGlob(topic) : undefined,
    concurrency,
    handle: (received) =>
      inCleanContext(() =>
        tracedHandler(received.topic, received.traceparent, () =>
          received.request?.route.by === 'leader'
            ? asLeader(
                received,
                typeof leadership === 'function' ? leadership(received.body) : leadership,
                handle,
              )
            : isHousekeeping(topic)
              ? answer(received, new ClusterMessage(received), handle)
              : runFrom(findOrigin(received, name), () =>
                  answer(received, new ClusterMessage(received), handle),
                ),
        ),
      ),
    failed: (received, error) => {
      if (!isFailure(received, error)) return;
      logger.reportFailure(`${label} failed on ${topic} from ${received.from.name}`, error);
      events?.emitFailure(error, 'message', label, received.topic);
    },
    failedRequest: (received, error) => {
      const isRefusal = error instanceof RequestRefusal || codeOf(error) === 'CLUSTER_NOT_LEADER';
      if (isFailure(received, error) && !isRefusal && !isHousekeeping(topic))
        events?.emitFailure(error, 'request', label, received.topic);
    },
    overflowed: ({ name }, waiting) =>
      logger.warn(
        `${label} is too slow for ${topic} from ${name}: ${waiting} messages wait, newer ones are dropped until it catches up`,
      ),
  };
}

function findOrigin({ request, audience, from, topic }: Received, name: string): CallOrigin {
  if (request || audience?.to === 'one') return { kind: 'single' };
  if (audience === undefined) return { kind: 'former' };
  const { to, serial } = audience;
  return { kind: 'message', name, publication: { to, serial, from: from.incarnation, topic } };
}

function isFailure(received: Received, error: unknown): boolean {
  return !(received.isAborted && isAbortOf(received.signal, error));
}

/** A stream is sent from here, so that all of it is within the span and the leader work. */
function answer(
  received: Received,
  message: ClusterMessage,
  handle: (message: ClusterMessage) => unknown,
): unknown {
  const result = handle(message);
  if (received.request === undefined) return endOf(result, received);
  const send = (value: unknown): unknown =>
    isStream(value) ? received.stream(value, message.signal) : value;
  return isPromiseLike(result) ? Promise.resolve(result).then(send) : send(result);
}

function asLeader(
  received: Received,
  leadership: NodeLeadership,
  handle: (message: ClusterMessage) => unknown,
): unknown {
  const attempt = leadership.serve((signal, token) =>
    answer(received, new ClusterMessage(received, { signal, token }), handle),
  );
  if (attempt.isDone) return attempt.result;
  throw new RequestRefusal('CLUSTER_NOT_LEADER', leadership.refusal().message, leadership.leader?.name);
}
