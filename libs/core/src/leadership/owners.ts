/** What leadership needs of `owners` and `deputies`. Those need the store and the bus, which come later. */
import type { NodeLeadership } from './node-leadership.js';
import type { NamedLeadership } from './named-leadership.js';

export interface Openings {
  open(name: string): Promise<void>;
  close(name: string): Promise<void>;
  /** Asks the cluster, because this node may not have heard of the election yet. Rejects if it is not open. */
  find(name: string): Promise<NodeLeadership>;
  /** Whether the election was closed a moment ago. */
  isClosed(name: string): boolean;
  /** Whether `election(name)` must not enter this election, because it may have been closed. */
  refusesEntry(election: NamedLeadership): boolean;
}

export interface Placing {
  move(name: string, to: string | undefined): Promise<void>;
  /** The turns that this node leaves to others after the node `last`. Undefined if the election is left to the hash. */
  rank(name: string, last: string | undefined): number | undefined;
  /** Whether the hash must not move this election. */
  isPlaced(name: string): boolean;
  /** Whether this node has a handler that makes it a candidate in open elections. */
  mayOwn(): boolean;
  /** Names the next owners of this node's open elections. */
  bequeath(timeoutMs: number): Promise<void>;
}

export interface Deputation {
  /** The term of a method that the leader has left to a deputy. Undefined while it belongs to the leader. */
  find(label: string): NodeLeadership | undefined;
  /** The term of a deputy to which the current call belongs. */
  findCurrent(): NodeLeadership | undefined;
  /** That term, if another node runs the method in the same term. A call from a deputy's work is a part of that work. */
  findCaller(label: string): NodeLeadership | undefined;
  /** The incarnations of the deputies that do not shut down. Only a node whose methods the leader lacks knows them. */
  listDeputies(): string[];
}
