/**
 * Encoding of Nest's requests and events on the bus: one topic per pattern, and JSON as in Nest's other
 * transports, so class instances may be sent.
 */

/** A request, or an event, which has no answer. */
export interface Packet {
  readonly isEvent: boolean;
  readonly data: unknown;
  /** An event for only this node. It comes as a request, so that the sender learns of a refusal. */
  readonly isForOne?: boolean;
  /** Queue groups that get this event separately. */
  readonly queues?: readonly string[];
  readonly metadata?: Readonly<Record<string, string>> | undefined;
  readonly headers?: readonly (readonly [name: string, values: readonly string[]])[] | undefined;
}

/** Bodies are packets. An answer, and each value of a streamed one, is a list of Nest's `WritePacket`. */
export type PatternTopics = Readonly<
  Record<`pattern:${string}`, { readonly body: string; readonly answer: string }>
>;

/** Topics of queue groups begin with it. */
export const QUEUE_PREFIX = 'pattern@';

/** @param pattern normalized by Nest: an object as JSON with sorted keys */
export function topicOf(pattern: string, queue?: string): string {
  return queue === undefined
    ? `pattern:${pattern}`
    : `${QUEUE_PREFIX}${encodeURIComponent(queue)}:${pattern}`;
}

export function patternIn(topic: string): string {
  return topic.slice(topic.indexOf(':') + 1);
}

export function queueIn(topic: string): string | undefined {
  if (!topic.startsWith(QUEUE_PREFIX)) return undefined;
  return decodeURIComponent(topic.slice(QUEUE_PREFIX.length, topic.indexOf(':')));
}
