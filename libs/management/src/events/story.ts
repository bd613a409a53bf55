/** How the events of a starting node continue the history that it has taken from another one. */
import { isRecord } from '@nest-cluster/core/internal';
import type { EventData } from './event-record.js';

/** False if the earlier events already tell this one. Two nodes notice the same change at different moments. */
export function isNews(earlier: readonly EventData[], event: EventData): boolean {
  const ofType = earlier.filter(({ type }) => type === event['type']);
  const last = ofType.at(-1);
  if (last === undefined) return true;
  switch (event['type']) {
    case 'stateChanged':
      return last['state'] !== event['state'];
    case 'leaderChanged':
      return fieldOf(last, 'leader', 'token') !== fieldOf(event, 'leader', 'token');
    case 'nodeUp':
    case 'nodeDown':
      return findLastOfNode(earlier, event)?.['type'] !== event['type'];
    default:
      return true;
  }
}

/**
 * A starting node is red, knows no leader, and sees each node come up, although none of that happens to the cluster. So only the end of
 * its own events counts: its last state and leader, and the nodes that are not in `older`, by their incarnations.
 */
export function continueStory(
  told: readonly EventData[],
  own: readonly EventData[],
  older: ReadonlySet<unknown>,
): EventData[] {
  const story = [...told];
  for (const event of own) {
    const { type } = event;
    const isPassing = type === 'stateChanged' || type === 'leaderChanged';
    if (isPassing && own.findLast((each) => each['type'] === type) !== event) continue;
    if (type === 'nodeUp' && older.has(fieldOf(event, 'node', 'incarnation'))) continue;
    // The other node has answered after this event, so its view of the state and the leader is the later one.
    if (isPassing && told.some((each) => each['type'] === type && Number(each['at']) > Number(event['at'])))
      continue;
    if (isNews(story, event)) story.push(event);
  }
  return story;
}

/** For events that one node reports to all, so that both lists may have them. */
export function joinEvents(told: readonly EventData[], own: readonly EventData[]): EventData[] {
  const known = new Set(told.map((event) => JSON.stringify(event)));
  return [...told, ...own.filter((event) => !known.has(JSON.stringify(event)))];
}

function findLastOfNode(earlier: readonly EventData[], event: EventData): EventData | undefined {
  const incarnation = fieldOf(event, 'node', 'incarnation');
  return earlier.findLast((each) => fieldOf(each, 'node', 'incarnation') === incarnation);
}

function fieldOf(event: EventData, part: string, name: string): unknown {
  const fields = event[part];
  return isRecord(fields) ? fields[name] : undefined;
}
