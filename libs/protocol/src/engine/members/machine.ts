/** The entries that describe a node in an engine, and the inputs and effects of the members. */
import type { NodeEvent } from '../../event.js';
import type { Instant } from '../../instant.js';
import type { Incarnation, NodeInfo } from '../../node.js';
import type { EngineTurn, EntryAnswer, EntryRequest, EntryWrite } from '../entry.js';

/** Some of the ephemeral entries of a node. A version is the number of changes that the node had made to all of them. */
export interface EntryPage {
  /** The number of the page, from 0. */
  readonly index: number;
  /** The version of the last change of this page. */
  readonly version: number;
  /** The keys with their encoded values. */
  readonly entries: readonly (readonly [key: string, value: string])[];
}

/** A node. The key of this entry is its name, so no two members have the same (T1). */
export interface MemberRecord {
  readonly type: 'member';
  /** The node that wrote this entry. */
  readonly node: NodeInfo;
  /** Duration of its session, in milliseconds. Nodes may differ in it. */
  readonly sessionMs: number;
  /** The node has shut down cleanly. A delete could not carry that reason. */
  readonly hasLeft: boolean;
  /** A reader has all changes up to `version` once the versions of the pages that it knows add up to `sum`. */
  readonly version: number;
  /** The sum of the versions of all its pages. */
  readonly sum: number;
  /** The first page. Most nodes need no other. */
  readonly page: EntryPage;
}

/** The content of an entry of the members. */
export type MembersRecord =
  MemberRecord | { readonly type: 'page'; readonly owner: Incarnation; readonly page: EntryPage };

/** An entry of the members; without content if it was deleted. */
export interface MembersChange {
  /** The key of a member or of a page. */
  readonly key: string;
  /** The revision of this change. */
  readonly revision: number;
  /** Null after a delete. */
  readonly content: MembersRecord | null;
}

/** Configuration of the members of one incarnation. */
export interface EngineMembersConfig {
  /** This node. */
  readonly self: NodeInfo;
  /** Duration of a session after its last renewal, in milliseconds. */
  readonly sessionMs: number;
  /** Time for which a node that is down stays in the view, in milliseconds. */
  readonly rememberMs: number;
  /** Whether the ephemeral entry with this key is a claim, which outlasts an early report of its node (G11). */
  readonly isClaim: (key: string) => boolean;
}

/** Inputs of the members. */
export type EngineMembersInput =
  | EngineTurn
  /** This node receives messages, and no mesh runs beside it, so it may become a member. */
  | { readonly type: 'admit' }
  | { readonly type: 'leave' }
  /** Writes or deletes an ephemeral entry of this node. */
  | { readonly type: 'edit'; readonly key: string; readonly value: string | undefined }
  /** All later changes follow, until `interrupted`. */
  | { readonly type: 'listed'; readonly entries: readonly MembersChange[]; readonly revision: number }
  | { readonly type: 'changed'; readonly change: MembersChange }
  | { readonly type: 'interrupted' }
  | { readonly type: 'answered'; readonly key: string; readonly answer: EntryAnswer<MembersRecord> }
  | { readonly type: 'renewed'; readonly isDone: boolean }
  /** Undefined if the request failed. A map has the remaining time of each entry, in milliseconds. */
  | {
      readonly type: 'sessions';
      readonly entries: readonly string[] | Map<string, number> | undefined;
    }
  /** The answer to `askConnection`. */
  | { readonly type: 'connection'; readonly node: Incarnation; readonly mayBeConnected: boolean }
  /** Another node has stored its will, or has found one that seems killed. */
  | { readonly type: 'alerted' }
  /** This node has begun or ceased to receive messages. */
  | { readonly type: 'hearing'; readonly isHearing: boolean }
  /** The last packet of this node has arrived. */
  | { readonly type: 'parted'; readonly node: Incarnation };

/** Effects of the members. */
export type EngineMembersEffect =
  | EntryRequest<MembersRecord>
  /** This write needs no answer. */
  | { readonly type: 'sweep'; readonly write: EntryWrite<MembersRecord> }
  | { readonly type: 'renewSession' }
  | { readonly type: 'listSessions' }
  | { readonly type: 'askConnection'; readonly node: Incarnation }
  /** Makes all nodes list the sessions. */
  | { readonly type: 'alert' }
  /** A will may have released a lease. */
  | { readonly type: 'freed' }
  | { readonly type: 'event'; readonly event: NodeEvent }
  /** An ephemeral entry has changed. A deleted one comes with its last value. */
  | {
      readonly type: 'entry';
      readonly change: 'written' | 'deleted';
      readonly node: NodeInfo;
      readonly key: string;
      readonly value: string;
    }
  /** The ephemeral entries of this node are known up to this version. */
  | { readonly type: 'reached'; readonly node: Incarnation; readonly version: number }
  | { readonly type: 'forgotten'; readonly node: Incarnation }
  /** `hasJoined` or `isCurrent` has changed. */
  | { readonly type: 'status' }
  /** The engine knows that this node has left. */
  | { readonly type: 'left' };

/** What the parts of the members share. */
export interface MembersContext extends EngineMembersConfig {
  readonly effects: EngineMembersEffect[];
  now: Instant;
  hasJoined: boolean;
}

/** The node that wrote an entry. */
export function writerOf(record: MembersRecord): Incarnation {
  return record.type === 'member' ? record.node.incarnation : record.owner;
}
