/** Names the changes of the store, of nodes and of groups in the same way on every node, so that a backlog can pass between nodes. */
import { Inject, Injectable } from '@nestjs/common';
import { bySeniority, hashText, isUp, type DownReason, type NodeInfo } from '@nest-cluster/protocol';
import { isValue } from '../codecs/value-check.js';
import { StoreValue } from '../codecs/store-value.js';
import type { Runtime } from '../support/runtime.js';
import type { ApplicationChange, ApplicationValue } from '../backend/store-provider.js';
import type { ClusterBus } from '../messages/cluster-bus.js';
import { GroupJoinedEvent, GroupLeftEvent } from '../messages/group-event.js';
import { LeaderOffers } from '../elections/leader-offers.js';
import { NodeDownEvent, NodeUpEvent, type ClusterEvent } from '../node/events/cluster-event.js';
import type { Change } from '../leadership/backlog.js';
import { LocalNode } from '../node/local-node.js';
import { eventOf } from '../store/change-reporter.js';
import { UnreadableValue } from '../codecs/entry-record.js';
import { KeySpace } from '../store/key-space.js';
import { StoreDeletedEvent, StoreWrittenEvent } from '../store/store-event.js';
import { OWN_BUS, RUNTIME } from '../node/tokens.js';

/** The versions of a node or a member. A key without an entry is also `GONE`. */
export const [THERE, GONE] = ['+', '-'];
/** The version of an event that describes the view of one node, and gets no receipt. */
export const LOCAL = '';
const DEPARTED_MAX = 1_024;
const METADATA_BYTES_MAX = 8_192;

/** An event as plain data. It has the `value` of a key only if that is gone, because the receiver has any other in its store. */
export type SentEvent =
  | {
      readonly type: 'storeWritten';
      readonly key: string;
      readonly node: string;
      readonly value?: Uint8Array;
    }
  | Pick<StoreDeletedEvent, 'type' | 'key' | 'reason' | 'node'>
  | { readonly type: 'nodeUp'; readonly node: NodeInfo }
  | { readonly type: 'nodeDown'; readonly node: NodeInfo; readonly reason: DownReason }
  | Pick<GroupJoinedEvent | GroupLeftEvent, 'type' | 'group' | 'member' | 'node' | 'metadata'>;

export interface EventChange extends Change<ClusterEvent> {
  readonly value?: ApplicationValue | undefined;
}

export interface SharedChange extends EventChange {
  /** It only tells a starting node what there was before. */
  readonly isReplay: boolean;
}

@Injectable()
export class Subjects {
  /** The incarnations that have been down, so that their return is news. */
  private readonly departed = new Set<string>();
  /** The subjects of the members that have left their groups. */
  private readonly left = new Set<string>();

  constructor(
    @Inject(KeySpace) private readonly keys: KeySpace,
    @Inject(OWN_BUS) private readonly bus: ClusterBus,
    @Inject(LeaderOffers) private readonly offers: LeaderOffers,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {}

  describeWrite(change: ApplicationChange): SharedChange {
    const { key, time, node } = change;
    return {
      subject: subjectOfKey(key),
      version: change.type === 'written' ? versionOf(time, node, change.value) : GONE + time,
      event: eventOf(change, this.runtime.wall()),
      value: change.type === 'written' ? change.value : undefined,
      isReplay: time === 0 && change.type === 'written' && this.isCopying(node),
    };
  }

  /** The write that has made the present entry of this key. */
  describeEntry(key: string): EventChange | undefined {
    const [write, value] = [this.keys.lastWrite(key), this.keys.read(key)];
    if (write === undefined || value === undefined || value instanceof UnreadableValue) return undefined;
    return this.describeWrite({
      type: 'written',
      key,
      value,
      node: write.node,
      time: write.time,
      local: false,
    });
  }

  /** Returns undefined for an event that is not about a node or a group. */
  describeEvent(event: ClusterEvent): SharedChange | undefined {
    switch (event.type) {
      case 'nodeUp':
        return {
          subject: `n${event.node.incarnation}`,
          version: THERE,
          event,
          isReplay: this.isOlder(event.node),
        };
      case 'nodeDown':
        rememberEnd(this.departed, event.node.incarnation);
        return { subject: `n${event.node.incarnation}`, version: GONE, event, isReplay: false };
      case 'groupJoined':
        return {
          subject: `m${event.member} ${event.group}`,
          version: THERE,
          event,
          isReplay: this.isCopying(event.node),
        };
      case 'groupLeft':
        rememberEnd(this.left, `m${event.member} ${event.group}`);
        return { subject: `m${event.member} ${event.group}`, version: GONE, event, isReplay: false };
      default:
        return undefined;
    }
  }

  /**
   * Whether the subject may have ended without this node seeing it. Another node may see that minutes late, after an outage. A key that is
   * gone leaves no trace, and may have come and gone while this node was cut off.
   */
  isUnseenEnd(subject: string, version: string): boolean {
    if (keyOfSubject(subject) !== undefined) return this.readVersion(subject) === GONE;
    if (version !== GONE) return false;
    return subject.startsWith('n') ? !this.departed.has(subject.slice(1)) : !this.left.has(subject);
  }

  /** The version that the subject has on this node now. */
  readVersion(subject: string): string {
    const name = subject.slice(1);
    if (subject.startsWith('k')) {
      const [write, value] = [this.keys.lastWrite(name), this.keys.read(name)];
      return write && value ? versionOf(write.time, write.node, value) : GONE;
    }
    const end = name.indexOf(' ');
    const isThere = subject.startsWith('m')
      ? this.bus.internals.inGroups.has(name.slice(end + 1), name.slice(0, end))
      : this.node.running?.plane.view().members.some((each) => each.node.incarnation === name && isUp(each));
    return isThere ? THERE : GONE;
  }

  /** Returns undefined for an event that only this node has. */
  pack(event: ClusterEvent, value?: ApplicationValue): SentEvent | undefined {
    switch (event.type) {
      case 'storeWritten': {
        const sent = { type: event.type, key: event.key, node: event.node } as const;
        const isNeeded = value instanceof StoreValue && this.keys.read(event.key) === undefined;
        return isNeeded ? { ...sent, value: Buffer.from(value.text, 'latin1') } : sent;
      }
      case 'storeDeleted':
        return { type: event.type, key: event.key, reason: event.reason, node: event.node };
      case 'nodeUp':
        return { type: event.type, node: event.node };
      case 'nodeDown':
        return { type: event.type, node: event.node, reason: event.reason };
      case 'groupJoined':
      case 'groupLeft':
        return {
          type: event.type,
          group: event.group,
          member: event.member,
          node: event.node,
          metadata: event.metadata,
        };
      default:
        return undefined;
    }
  }

  /** Returns undefined for the write of a key that is gone, if it has come without its value. */
  unpack(sent: SentEvent): Pick<EventChange, 'event' | 'value'> | undefined {
    const at = this.runtime.wall();
    if (sent.type !== 'storeWritten') return { event: buildEvent(sent, at) };
    const text = sent.value && Buffer.from(sent.value).toString('latin1');
    const value = this.keys.read(sent.key) ?? (text && isValue(text) ? new StoreValue(text) : undefined);
    return value && { event: new StoreWrittenEvent(sent.key, value, sent.node, at), value };
  }

  /** The other nodes have seen an older node come up before this one started. */
  private isOlder(other: NodeInfo): boolean {
    const self = this.node.running?.plane.view().self;
    return self !== undefined && bySeniority(other, self) < 0 && !this.departed.has(other.incarnation);
  }

  /** Whether the first entries of an older node with this name are arriving. */
  private isCopying(name: string): boolean {
    const view = this.node.running?.plane.view();
    const other = view?.members.find((each) => each.node.name === name && isUp(each))?.node;
    return (
      other !== undefined && this.isOlder(other) && !this.offers.findOfferer(other.incarnation)?.isCopied
    );
  }
}

export function subjectOfKey(key: string): string {
  return `k${key}`;
}

/** Undefined for a node or a member. */
export function keyOfSubject(subject: string): string | undefined {
  return subject.startsWith('k') ? subject.slice(1) : undefined;
}

/** No other change of its subject has this version. Those of nodes, members and entries with a lifetime may come again. */
export function isUnique(version: string): boolean {
  return /^-?[1-9]\d*$/.test(version);
}

function buildEvent(sent: Exclude<SentEvent, { readonly type: 'storeWritten' }>, at: number): ClusterEvent {
  switch (sent.type) {
    case 'storeDeleted':
      return new StoreDeletedEvent(sent.key, sent.reason, sent.node, at);
    case 'nodeUp':
      return new NodeUpEvent(sent.node, at);
    case 'nodeDown':
      return new NodeDownEvent(sent.node, sent.reason, at);
    case 'groupJoined':
    case 'groupLeft': {
      const Event = sent.type === 'groupJoined' ? GroupJoinedEvent : GroupLeftEvent;
      return new Event(
        sent.group,
        sent.member,
        sent.node,
        StoreValue.of(sent.metadata, METADATA_BYTES_MAX),
        at,
      );
    }
  }
}

function rememberEnd(ended: Set<string>, name: string): void {
  if (ended.size >= DEPARTED_MAX) ended.clear();
  ended.add(name);
}

/** An entry with a lifetime has no time. */
function versionOf(time: number, node: string, value: ApplicationValue): string {
  return time === 0 && value instanceof StoreValue ? `${node} ${hashText(value.text)}` : String(time);
}
