/**
 * Finds out when a starting node has the conditional entries of the store (S7). It has them once it follows a leader. Without one, it
 * asks its peers whether they have later entries. A node without a state borrows those: it can read them, but gets no position, so they
 * never count in a survey. A node with an older state compares them with its own, and waits for a leader if they differ.
 *
 *   state       has a leader   no peer has more   a peer has more   last part       link of the source closed
 *   asking      done           done               borrowing
 *   borrowing   done                                                done            asking
 *   comparing   done                                                done if equal   asking
 */
import { directoryOf } from '../directory.js';
import { isObserver, type Incarnation } from '../node.js';
import type { RegisterContext } from './context.js';
import { ALL_KEYS, isEntry } from './keys.js';
import type { RegisterMessage, RegisterMessageOf } from './message.js';

const REPEAT_MS = 100;
/** A leader usually appears within this time, and sends its own state. In milliseconds. */
const LEADER_MS = 2_000;
/** Longest wait for a peer that does not answer, as for the plain entries, in milliseconds. */
const SILENCE_MS = 5_000;
/** No leader has this term, so the replica ignores the borrowed state. */
const NO_TERM = 0;

type State =
  | { readonly type: 'asking' }
  | { readonly type: 'borrowing'; readonly from: Incarnation }
  /** `unmatched`: own entries that no part has had yet; `Infinity` after a difference. */
  | { readonly type: 'comparing'; readonly from: Incarnation; unmatched: number }
  | { readonly type: 'done' };

export class FirstCopy {
  nextDeadline = -Infinity;
  private state: State = { type: 'asking' };
  /** The version of each peer that has answered; 0 if it has no entries. */
  private readonly versions = new Map<Incarnation, number>();
  private readonly since: number;

  /** `round`: an id that no comparison uses. */
  constructor(
    private readonly context: RegisterContext,
    private readonly round: number,
  ) {
    this.since = context.now.mono;
  }

  receive(from: Incarnation, message: RegisterMessage): void {
    if (message.type === 'state' && message.term === NO_TERM) this.takePart(from, message);
    if (message.type !== 'compared' || message.round !== this.round) return;
    const [sighting] = message.sightings;
    // A peer that starts as well cannot tell yet, but only its disk could have more than the others.
    if (sighting || directoryOf(from) === undefined) this.versions.set(from, sighting?.revision ?? 0);
  }

  onLinkClosed(peer: Incarnation): void {
    this.versions.delete(peer);
    if ('from' in this.state && this.state.from === peer) this.state = { type: 'asking' };
  }

  /** Returns true when this node has the entries. `isFetching`: the state of a leader, or for one, is under way. */
  review(isFetching: boolean): boolean {
    const { context, state } = this;
    const { now, table, config } = context;
    if (state.type === 'done') return true;
    if (now.mono >= this.nextDeadline) this.askPeers();
    if (isFetching || state.type !== 'asking') return false;
    const waitedMs = now.mono - this.since;
    if (waitedMs < SILENCE_MS && this.isInDoubt) return false;
    const [source, version = 0] = [...this.versions].sort((one, other) => other[1] - one[1])[0] ?? [];
    if (source === undefined || version <= (table.position?.version ?? 0)) return true;
    // An observer without access to the lease never follows a leader, so borrowed entries would never change (N8).
    if (isObserver(config.self) && !config.isClient) return waitedMs >= SILENCE_MS;
    if (waitedMs >= LEADER_MS) {
      this.state = table.position
        ? { type: 'comparing', from: source, unmatched: [...table.all.keys()].filter(isEntry).length }
        : { type: 'borrowing', from: source };
      context.send([source], { type: 'fetch', term: NO_TERM });
    }
    return false;
  }

  private get silentPeers(): Incarnation[] {
    return [...this.context.peers].flatMap(([peer, node]) =>
      this.versions.has(peer) || isObserver(node) ? [] : peer,
    );
  }

  private get isInDoubt(): boolean {
    const { leader, self, table } = this.context;
    const awaitsLeader = leader !== undefined && leader !== self && !this.versions.has(leader);
    // A peer without entries does not tell its version, and may have seen the last one deleted.
    const mayBeDeleted =
      table.counts.entries + table.counts.webSessions > 0 && [...this.versions.values()].includes(0);
    return awaitsLeader || mayBeDeleted || this.silentPeers.length > 0;
  }

  private askPeers(): void {
    const { context, round } = this;
    this.nextDeadline = context.now.mono + REPEAT_MS;
    context.sendToLinked(this.silentPeers, { type: 'compare', round, keys: [ALL_KEYS], moves: 0 });
  }

  private takePart(from: Incarnation, { changes, isLast }: RegisterMessageOf<'state'>): void {
    const { table, config } = this.context;
    const { state } = this;
    if (!('from' in state) || state.from !== from) return;
    if (state.type === 'comparing') {
      for (const { key, register } of changes)
        if (isEntry(key))
          state.unmatched += table.all.get(key)?.revision === register?.revision ? -1 : Infinity;
      if (isLast && state.unmatched === 0) this.state = { type: 'done' };
      return;
    }
    for (const { register, ...change } of changes)
      if (register && isEntry(change.key))
        table.preload({ ...change, register }, 2 * config.options.bytesMax);
    if (isLast) this.state = { type: table.position === undefined ? 'done' : 'asking' };
  }
}
