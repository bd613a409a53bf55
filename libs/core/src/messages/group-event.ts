/** Events about groups (B6). On every node, joined and left alternate for each member. */
import type { ApplicationValue } from '../backend/store-provider.js';

abstract class GroupEvent<Metadata> {
  abstract readonly type: string;
  readonly #metadata: ApplicationValue;

  constructor(
    /** The name of the group. */
    readonly group: string,
    /** Id of the member, unique in the cluster. A node may add several members to a group. */
    readonly member: string,
    /** Name of the member's node, which may be this one. */
    readonly node: string,
    metadata: ApplicationValue,
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
  ) {
    this.#metadata = metadata;
  }

  /** Metadata from `join`, deeply frozen; a copy if it contains bytes, `Map`, `Set` or `Date`. */
  get metadata(): Metadata {
    // The listener knows the type of the metadata.
    return this.#metadata.peek() as Metadata;
  }

  /** Includes the metadata, for logs and streams. */
  toJSON(): object {
    const { type, group, member, node, metadata, at } = this;
    return { type, group, member, node, metadata, at };
  }
}

/** A member joined a group, or its node came up. */
export class GroupJoinedEvent<Metadata = unknown> extends GroupEvent<Metadata> {
  readonly type = 'groupJoined';
}

/** A member left its group, or its node is down. */
export class GroupLeftEvent<Metadata = unknown> extends GroupEvent<Metadata> {
  readonly type = 'groupLeft';
}

declare module '../node/events/cluster-event.js' {
  interface ClusterEventMap {
    /** A member joined a group. */
    readonly groupJoined: GroupJoinedEvent;
    /** A member left its group, or its node is down. */
    readonly groupLeft: GroupLeftEvent;
  }
}
