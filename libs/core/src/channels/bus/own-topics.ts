/** The topics that the library itself uses. */

/** A node that handles this topic is leaving, and wants no requests that another node can answer. */
export const LEAVING_TOPIC = 'nest-cluster:leaving';

/** A node that handles this topic is still in its bootstrap hooks. It announces this before its other topics. */
export const STARTING_TOPIC = 'nest-cluster:starting';

/** The body says which writes of the sender the following messages wait for. */
export const WRITES_TOPIC = 'nest-cluster:writes';

/** The body says which nodes get the following messages. A node of 0.9.0 ignores it. */
export const AUDIENCE_TOPIC = 'nest-cluster:audience';

/** Topics of calls of leader-only methods begin with it. */
export const FORWARDED = 'nest-cluster:leader:';

/** Topics of the events for `@OnEveryNode()` begin with it. */
export const EVENTS = 'nest-cluster:event:';

/** The topic of the handlers that only observe messages by their globs, and take no requests. */
export const OBSERVED_TOPIC = 'nest-cluster:observed';

/** True for the library's own traffic, which has no spans and does not delay a shutdown. */
export function isHousekeeping(topic: string): boolean {
  return topic.startsWith('nest-cluster:') && !topic.startsWith(FORWARDED) && !topic.startsWith(EVENTS);
}
