/**
 * Ballots are unique per attempt and ordered by counter first. After a rejection, a proposer can use a higher
 * one (L4).
 */
import { isPlausible, plausibleMax } from '../../instant.js';
import type { Ballot, LeadershipMessage, VoterConfiguration, VoterRecord } from '../../message.js';

export function isHigher(a: Ballot, b: Ballot): boolean {
  return a.counter !== b.counter ? a.counter > b.counter : a.proposer > b.proposer;
}

export function isSame(a: Ballot, b: Ballot): boolean {
  return a.counter === b.counter && a.proposer === b.proposer;
}

/** More nodes than in any real cluster (W5). */
const NODES_MAX = 2 ** 16;

/** True if the message contains an implausible number (W7). */
export function isImplausible(message: LeadershipMessage, wall: number): boolean {
  if (message.type === 'abstention' && message.contacts.nodes > NODES_MAX) return true;
  if (
    'configuration' in message &&
    message.configuration &&
    isImplausibleConfiguration(message.configuration, wall)
  )
    return true;
  if ('record' in message && message.record && isImplausibleRecord(message.record, wall)) return true;
  return !numbersOf(message).every((count) => isPlausible(count, wall));
}

function numbersOf(message: LeadershipMessage): number[] {
  switch (message.type) {
    case 'voters':
    case 'ended':
      return [];
    case 'abstention':
      return [message.tokenMax];
    case 'leading':
    case 'resigned':
      return [message.token];
    case 'accept':
      return [message.ballot.counter, message.token];
    case 'promise':
      return [message.ballot.counter, message.tokenMax];
    case 'reject':
      return [message.ballot.counter, message.promised, message.tokenMax];
    default:
      return [message.ballot.counter];
  }
}

function isImplausibleConfiguration({ token: term, step, nodes }: VoterConfiguration, wall: number): boolean {
  return !isPlausible(term, wall) || !isPlausible(step, wall) || nodes > NODES_MAX;
}

function isImplausibleRecord(
  { founding, generation, ballot, step, isFirst, list }: VoterRecord,
  wall: number,
): boolean {
  // Only the record that ends a list has no voters.
  if ((list.voters.length === 0 && !isFirst) || list.version > plausibleMax(wall)) return true;
  return ![founding, generation, ballot.counter, step].every((count) => isPlausible(count, wall));
}
