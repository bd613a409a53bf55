/**
 * All operations, with the words that the writer saw. This gives the happens-before relation as clients see it (S3). The
 * value of each write is a unique word. The resolved value of concurrent writes contains the words of all of them.
 */
import type { AckLevel, ClusterErrorCode } from '@nest-cluster/protocol';
import type { StoreNode } from './store-node.js';

export interface Operation {
  readonly id: number;
  readonly kind: 'write' | 'delete' | 'clear';
  readonly key: string;
  /** Empty for a delete. */
  readonly word: string;
  readonly node: StoreNode;
  readonly ack: AckLevel;
  /** True time. */
  readonly at: number;
  /** Words that the writer saw. */
  readonly seen: readonly string[];
  /** Expiry on the wall clock of the writer. 0 = never. */
  readonly expiresAt: number;
  /** Value of `drops` of the writer at that time. */
  readonly drops: number;
  state: 'waiting' | 'acked' | ClusterErrorCode;
}

export class Operations {
  /** Operations of this phase, by id. */
  readonly byId = new Map<number, Operation>();
  readonly writes = new Map<string, Operation>();
  private nextId = 1;

  add(operation: Omit<Operation, 'id' | 'word' | 'state'>): Operation {
    const id = this.nextId++;
    const { kind, key, node, ack, at, seen, expiresAt, drops } = operation;
    const word = kind === 'write' ? `w${id}` : '';
    // A spread would give each operation a hidden class of its own, which slows down all checkers.
    const added: Operation = { id, kind, key, word, node, ack, at, seen, expiresAt, drops, state: 'waiting' };
    this.byId.set(id, added);
    if (word !== '') this.writes.set(word, added);
    return added;
  }

  /** Whether the writer of `word` had seen `older`, or a word that replaced it. */
  follows(word: string, older: string): boolean {
    const last = this.writes.get(older)?.id ?? 0;
    const met = new Set<string>();
    const open = [...this.seenBy(word)];
    for (let next = open.pop(); next !== undefined; next = open.pop()) {
      if (next === older) return true;
      // Words before `older` cannot have replaced it.
      if (met.has(next) || (this.writes.get(next)?.id ?? 0) <= last) continue;
      met.add(next);
      open.push(...this.seenBy(next));
    }
    return false;
  }

  /** These words, and all words that they replaced. */
  closureOf(words: readonly string[]): Set<string> {
    const closure = new Set<string>();
    this.extend(closure, words);
    return closure;
  }

  /** Adds words, and all words that they replaced, to such a set. Returns the new ones. */
  extend(closure: Set<string>, words: readonly string[]): readonly string[] {
    const added: string[] = [];
    const open = [...words];
    for (let next = open.pop(); next !== undefined; next = open.pop()) {
      if (closure.has(next)) continue;
      closure.add(next);
      added.push(next);
      open.push(...this.seenBy(next));
    }
    return added;
  }

  /** The words that the writer of this word saw. */
  seenBy(word: string): readonly string[] {
    return this.writes.get(word)?.seen ?? [];
  }

  /** Forgets all operations. The keys of a new phase have a new prefix. */
  clear(): void {
    this.byId.clear();
    this.writes.clear();
  }
}
