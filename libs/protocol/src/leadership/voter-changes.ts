/** Spreads the list of voters between the nodes (V1), and ends a lost majority (V8). */
import type { LeadershipMessage, VoterRecord } from '../message.js';
import { speaks, type Incarnation, type NodeInfo, type NodeName } from '../node.js';
import { SEATS_MAX, VOTERS_PROTOCOL } from '../voter-list.js';
import type { Candidate } from './candidate.js';
import type { LeadershipEffects } from './effects.js';
import type { Electorate } from './electorate/electorate.js';
import type { ListedElectorate } from './electorate/listed-electorate.js';
import { isSameGeneration, supersedes } from './electorate/voter-record.js';
import type { Voter } from './lease/voter.js';
import type { LiveMembers } from './live-members.js';
import type { LiveVoters } from './live-voters.js';

export interface VoterChangesParts {
  readonly self: NodeInfo;
  readonly electorate: Electorate;
  /** Undefined unless the nodes keep a list themselves. */
  readonly listed: ListedElectorate | undefined;
  readonly members: LiveMembers;
  readonly voters: LiveVoters;
  readonly voter: Voter;
  readonly candidate: Candidate;
  readonly effects: LeadershipEffects;
}

export class VoterChanges {
  /** Number of recoveries without a list that this node took part in. */
  recoveries = 0;

  constructor(private readonly parts: VoterChangesParts) {}

  /** Sends the list to a node, if there is one. */
  inform(to: Incarnation): void {
    const record = this.parts.listed?.record;
    if (record) this.send(to, { type: 'voters', record });
  }

  /** Handles the record of another node. Returns false if it is outdated, so its request gets no vote. */
  compare(from: Incarnation, theirs: VoterRecord | undefined, now: number): boolean {
    const { listed } = this.parts;
    if (listed === undefined) return true;
    if (theirs && supersedes(theirs, listed.record)) this.adopt(listed, theirs, now);
    if (!supersedes(listed.record, theirs)) return true;
    this.inform(from);
    return false;
  }

  /** Continues without these voters, on all nodes in contact. `mayRun`: some of them may only be cut off. */
  recover(names: readonly NodeName[], now: number, mayRun = false): void {
    const { listed, self, members } = this.parts;
    const record = listed?.record && listed.recovered(listed.record, self, mayRun);
    if (listed && record) this.adopt(listed, record, now);
    else this.ended(names, now);
    for (const { node } of members.up())
      this.send(
        node.incarnation,
        record ? { type: 'voters', record } : { type: 'ended', names: names.slice(0, SEATS_MAX) },
      );
  }

  ended(names: readonly NodeName[], now: number): void {
    const { members, electorate } = this.parts;
    const ended = new Set(names);
    this.recoveries++;
    for (const { node, status } of members.view.members())
      if (status === 'down' && ended.has(node.name)) electorate.processEnded(node, now);
    electorate.restartSteps?.();
  }

  private adopt(listed: ListedElectorate, record: VoterRecord, now: number): void {
    const { candidate, voter, voters, members, effects } = this.parts;
    const { record: before, list } = listed;
    listed.record = record;
    // Also ends a poll, whose votes were given for the previous record.
    candidate.endTerm('leaseTaken');
    candidate.proposer.learnBallot(record.ballot);
    if (record.isFirst) return;
    if (before && !isSameGeneration(before, record)) voter.pause(now);
    if (list !== undefined) return;
    if (before === undefined) candidate.awaitLeader(now);
    voter.listed();
    for (const member of members.up()) voters.count(member);
    if (voter.voterId !== undefined) effects.sendToAll(voter.statement(now));
  }

  private send(to: Incarnation, message: LeadershipMessage): void {
    const { members, effects } = this.parts;
    const node = members.get(to)?.node;
    if (node && speaks(node, VOTERS_PROTOCOL)) effects.send(to, message);
  }
}
