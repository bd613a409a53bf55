/** An event for clients: limited in size, and valid JSON for any value in the store. */
import type { ClusterEvent, NodeInfo } from '@nest-cluster/core';
import {
  describeError,
  SESSION_ID_PREFIX,
  shortenMessage,
  WEB_SESSION_PREFIX,
} from '@nest-cluster/core/internal';
import type { KeyMask } from '../access/key-mask.js';
import { plainValue } from '../http/plain-value.js';

/** Maximum length of a value in an event, in characters of JSON. Clients must read longer ones by key. */
const VALUE_CHARS_MAX = 4_096;
const NAMES_MAX = 200;
const ERROR_CHARS_MAX = 200;

/** Fields of the event. `type`, `at` and the reporting node are always included. */
export type EventData = Readonly<Record<string, unknown>>;

export function eventData(event: ClusterEvent, reporter: string, mask: KeyMask): EventData {
  const head = { type: event.type, at: event.at, teller: reporter };
  switch (event.type) {
    case 'nodeUp':
    case 'storeConnected':
    case 'storeDisconnected':
      return { ...head, node: nodeOf(event.node) };
    case 'nodeDown':
      return { ...head, node: nodeOf(event.node), reason: event.reason };
    case 'nodeChanged': {
      const { status, seen } = event.member;
      return { ...head, node: nodeOf(event.node), status, seen };
    }
    case 'stateChanged':
      return { ...head, state: event.state, previous: event.previous };
    case 'leaderChanged':
      return { ...head, leader: leaderOf(event.leader), previous: leaderOf(event.previous) };
    case 'leadershipAcquired':
      return { ...head, token: event.token };
    case 'leadershipLost':
      return { ...head, token: event.token, reason: event.reason };
    case 'electionAcquired':
      return { ...head, election: event.election, token: event.token };
    case 'electionLost':
      return { ...head, election: event.election, token: event.token, reason: event.reason };
    case 'electionChanged': {
      const { election, leader, previous } = event;
      return { ...head, election, leader: leaderOf(leader), previous: leaderOf(previous) };
    }
    case 'partitionDetected': {
      const { partition, isWaiting } = event;
      return { ...head, partition, sides: sidesOf(event.sides), waiting: isWaiting };
    }
    case 'partitionHealed': {
      const { partition, merged, conflicts, deletes, dropped } = event;
      return { ...head, partition, sides: sidesOf(event.sides), merged, conflicts, deletes, dropped };
    }
    case 'storeWritten': {
      if (isSession(event.key)) return { ...head, key: mask.maskKey(event.key), node: event.node };
      const { value, isCut } = plainValue(event.value, VALUE_CHARS_MAX);
      return { ...head, key: event.key, node: event.node, ...(isCut ? { truncated: true } : { value }) };
    }
    case 'storeDeleted': {
      const key = isSession(event.key) ? mask.maskKey(event.key) : event.key;
      return { ...head, key, node: event.node, reason: event.reason };
    }
    case 'storeReady':
      return { ...head, size: event.size };
    case 'nameTaken':
      return { ...head, holder: nodeOf(event.holder) };
    case 'nameFreed':
    case 'handlerFailed':
    case 'cronEnded':
      return head;
    case 'quorumRaised':
      return { ...head, quorum: event.quorum, nodes: event.nodes, size: event.size };
    case 'decisionsLost':
      return { ...head, cause: event.cause, conflicts: event.conflicts.length };
    case 'groupJoined':
    case 'groupLeft':
      return { ...head, group: event.group, member: event.member, node: event.node };
    case 'messagesMissed':
      return { ...head, topic: event.topic, node: event.from, missed: event.missed };
    case 'managementAction': {
      const { action, target, details, caller, error } = event;
      return { ...head, action, target: mask.maskKey(target), details, caller, error };
    }
    case 'cronMissed':
      return { ...head, job: event.job, missed: event.missed, since: event.since };
    case 'cronFailed': {
      const { job, scheduledAt, attempt, isRepeated } = event;
      return {
        ...head,
        job,
        scheduledAt,
        attempt,
        isRepeated,
        error: shortenMessage(describeError(event.error), ERROR_CHARS_MAX),
      };
    }
    case 'cronInterrupted':
      return { ...head, job: event.job, node: event.node, scheduledAt: event.scheduledAt };
  }
}

/** An open dashboard gets each event unasked, so no token sees a session in them. */
function isSession(key: string): boolean {
  return key.startsWith(WEB_SESSION_PREFIX) || key.startsWith(SESSION_ID_PREFIX);
}

function nodeOf({ name, incarnation, address }: NodeInfo): EventData {
  return { name, incarnation, address };
}

function leaderOf(leader: { readonly name: string; readonly token: number } | null): EventData | null {
  return leader && { node: leader.name, token: leader.token };
}

function sidesOf(sides: readonly (readonly string[])[]): readonly (readonly string[])[] {
  return sides.map((names) => names.slice(0, NAMES_MAX));
}
