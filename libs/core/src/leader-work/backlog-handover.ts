/** A node that stops offers its backlog to each other node with the listener, until that has answered for each event (L11). */
import { pause, type Runtime } from '../support/runtime.js';
import type { Backlog } from '../leadership/backlog.js';
import type { StoreAccess } from '../store/store-access.js';
import type { BacklogExchange, Entry } from './backlog-exchange.js';

/** A node that lags or fails to answer is asked again after this time, in milliseconds. */
const AGAIN_MS = 100;

export class BacklogHandover {
  isBehind = false;
  /** The subjects for which each node has answered. It sees their later changes by itself. */
  private readonly answered = new Map<string, Set<string>>();
  private round = new AbortController();

  constructor(
    private readonly backlog: Backlog<Entry>,
    private readonly exchange: BacklogExchange,
    private readonly runtime: Runtime,
  ) {}

  /** A node that has started later has not seen the changes that are still on their way to this one. */
  catchUp(store: StoreAccess): void {
    this.isBehind = true;
    void Promise.allSettled([store.catchUp()]).then(() => (this.isBehind = false));
  }

  /** Replaces the last call. Resolves with the number of events that no node has taken. */
  async offerUntil(deadline: number): Promise<number> {
    this.round.abort();
    const { signal } = (this.round = new AbortController());
    const subjects = Array.from(this.backlog.listLatest(), ({ subject }) => subject);
    const asked = new Set<string>();
    const listUnasked = (): string[] => this.exchange.listPeers().filter((peer) => !asked.has(peer));
    for (let peers = listUnasked(); peers.length > 0; peers = listUnasked()) {
      for (const peer of peers) asked.add(peer);
      await Promise.all(peers.map((peer) => this.offerTo(peer, subjects, deadline, signal)));
    }
    const answers = [...this.answered.values()];
    const lost = subjects.filter((subject) => !answers.some((each) => each.has(subject)));
    return lost.reduce((sum, subject) => sum + this.backlog.count(subject), 0);
  }

  private async offerTo(
    peer: string,
    subjects: readonly string[],
    deadline: number,
    signal: AbortSignal,
  ): Promise<void> {
    const { backlog, exchange, runtime } = this;
    const answered = this.answered.getOrInsert(peer, new Set());
    const listOpen = (): Entry[] =>
      subjects
        .flatMap((subject) => (answered.has(subject) ? [] : (backlog.findLatest(subject) ?? [])))
        .sort((one, other) => one.addedAt - other.addedAt);
    while (!signal.aborted && runtime.mono() < deadline && exchange.isPeer(peer)) {
      await exchange.sendOffers(peer, listOpen(), deadline, ({ subject }, verdict) => {
        if (verdict === 'kept' || verdict === 'finished') answered.add(subject);
      });
      if (listOpen().length === 0) return;
      await pause(AGAIN_MS, signal, runtime);
    }
  }
}
