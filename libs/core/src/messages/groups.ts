/**
 * Members of groups on all live nodes (B6). A member is an ephemeral entry of its node, so it disappears with
 * the node.
 */
import type { EphemeralEntries, EphemeralSpace, SeenEntry } from '../channels/ephemeral/ephemeral-entries.js';
import type { EventDispatcher } from '../node/events/event-dispatcher.js';
import type { Runtime } from '../support/runtime.js';
import { checkGroup } from './arguments.js';
import { GroupJoinedEvent, GroupLeftEvent } from './group-event.js';

/** A member of a group, as this node sees it. */
export interface GroupMember<Metadata = unknown> {
  /** Unique in the cluster. A node may add several members to a group. */
  readonly id: string;
  /** Name of the member's node. */
  readonly node: string;
  /** Metadata from `join`, deeply frozen; a copy if it contains bytes, `Map`, `Set` or `Date`. */
  readonly metadata: Metadata;
}

export class Groups {
  private readonly members = new Map<string, Map<string, SeenEntry>>();
  private readonly space: EphemeralSpace;
  private joined = 0;

  constructor(
    entries: EphemeralEntries,
    private readonly events: EventDispatcher,
    private readonly runtime: Runtime,
  ) {
    this.space = entries.space('group', {
      written: (entry) => this.written(entry),
      deleted: (entry) => this.deleted(entry),
    });
  }

  /** Returns a function that removes the member. */
  join(group: string, metadata: unknown): () => void {
    checkGroup(group);
    const key = `${++this.joined}:${group}`;
    this.space.write(key, metadata);
    return () => void this.space.delete(key);
  }

  membersOf<Metadata>(group: string): GroupMember<Metadata>[] {
    return Array.from(this.members.get(group) ?? [], ([id, { node, value }]) => ({
      id,
      node: node.name,
      // The caller knows the type of the metadata.
      metadata: value.peek() as Metadata,
    }));
  }

  has(group: string, member: string): boolean {
    return this.members.get(group)?.has(member) ?? false;
  }

  names(): string[] {
    return [...this.members.keys()];
  }

  private written(entry: SeenEntry): void {
    const { group, id } = memberOf(entry);
    const members = this.members.getOrInsert(group, new Map());
    const isNew = !members.has(id);
    members.set(id, entry);
    if (isNew && this.events.hasListener('groupJoined'))
      this.events.emit(new GroupJoinedEvent(group, id, entry.node.name, entry.value, this.runtime.wall()));
  }

  private deleted(entry: SeenEntry): void {
    const { group, id } = memberOf(entry);
    const members = this.members.get(group);
    if (members?.delete(id) !== true) return;
    if (members.size === 0) this.members.delete(group);
    if (this.events.hasListener('groupLeft'))
      this.events.emit(new GroupLeftEvent(group, id, entry.node.name, entry.value, this.runtime.wall()));
  }
}

function memberOf({ key, node }: SeenEntry): { readonly group: string; readonly id: string } {
  const end = key.indexOf(':');
  return { group: key.slice(end + 1), id: `${node.incarnation}:${key.slice(0, end)}` };
}
