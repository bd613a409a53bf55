/** A cache must not be slower than no cache. So a request waits only briefly for the engine, and not at all while that is silent. */
import type { ClusterStore } from '@nest-cluster/core';
import { codeOf, yieldToLoop, runtimeOf, WaitClock, type Cancel } from '@nest-cluster/core/internal';

/** Longest wait for a change, in milliseconds. The engine counts as silent if it answers nothing in this time. */
export const WAIT_MS = 500;
/** No entry has this key. */
export const PROBE_KEY = 'nest-cluster:cache:probe';

interface Wait {
  readonly until: number;
  end(): void;
}

const byStore = new WeakMap<ClusterStore, Patience>();

export class Patience {
  /** In the order of their ends. They share a timer, because most end at once. */
  private readonly waits = new Set<Wait>();
  /** Numbers of the changes that nobody waits for any more, by key. */
  private readonly unconfirmed = new Map<string, number>();
  private readonly clock: WaitClock;
  private timer: Cancel | undefined;
  private answeredAt = -Infinity;
  private isSilent = false;
  private isProbing = false;

  private constructor(private readonly store: ClusterStore) {
    const { mono, background } = runtimeOf(store);
    this.clock = new WaitClock({ mono, after: background });
  }

  static of(store: ClusterStore): Patience {
    let patience = byStore.get(store);
    if (patience === undefined) byStore.set(store, (patience = new Patience(store)));
    return patience;
  }

  /** The copy of this node still has a value that the application has replaced or deleted. */
  isUnconfirmed(key: string): boolean {
    return this.unconfirmed.size > 0 && this.unconfirmed.has(key);
  }

  /** The copy of this node may lack these keys, although a write of them is on its way. */
  listUnconfirmed(): string[] {
    return [...this.unconfirmed.keys()];
  }

  /** Learns from a request whether the engine answers. */
  async observe<Result>(request: Promise<Result>): Promise<Result> {
    try {
      const result = await request;
      this.noteAnswer();
      return result;
    } catch (error) {
      if (codeOf(error) === 'CLUSTER_STORE_UNAVAILABLE') this.noteLateness();
      throw error;
    }
  }

  /** Resolves with false if the change goes on in the background. `change` must not reject. */
  awaitChange(key: string, change: Promise<boolean>): Promise<boolean> {
    // A starting node has no copy from which it could answer meanwhile.
    if (!this.store.ready && !this.isSilent) return change;
    return new Promise((resolve) => {
      let isPending = true;
      const giveUp = (): void => {
        if (!isPending) return;
        this.count(key, 1);
        void change.then(() => this.count(key, -1));
        resolve(false);
      };
      // The turn keeps a loop of writes from blocking the process.
      const stop = this.isSilent ? void yieldToLoop(runtimeOf(this.store)).then(giveUp) : this.wait(giveUp);
      void change.then((result) => {
        isPending = false;
        stop?.();
        resolve(result);
      });
    });
  }

  /** For many changes, each of which is observed. Resolves with false if the engine falls silent before they are done. */
  awaitChanges(changes: Promise<unknown>): Promise<boolean> {
    return new Promise((resolve, reject) => {
      let isPending = true;
      let stop: Cancel | undefined;
      const check = (): void => {
        if (this.isSilent) resolve(false);
        else if (isPending) stop = this.wait(check);
      };
      if (this.isSilent) void yieldToLoop(runtimeOf(this.store)).then(check);
      else check();
      void changes
        .then(() => resolve(true), reject)
        .finally(() => {
          isPending = false;
          stop?.();
        });
    });
  }

  /** For a wait that may rightly be long. Aborts its signal when the engine does not answer. */
  async whileAnswering<Result>(act: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    const silence = new AbortController();
    let cancel: Cancel | undefined;
    const check = (): void => {
      if (this.isSilent) silence.abort(new Error(`the cluster has not answered within ${WAIT_MS} ms`));
      if (this.isSilent || cancel !== undefined) this.probe();
      if (!this.isSilent) cancel = runtimeOf(this.store).background(WAIT_MS / 2, check);
    };
    check();
    try {
      silence.signal.throwIfAborted();
      return await act(silence.signal);
    } finally {
      cancel?.();
    }
  }

  private probe(): void {
    if (this.isProbing) return;
    this.isProbing = true;
    const stop = this.wait(() => undefined);
    const done = (): void => {
      this.isProbing = false;
      stop();
    };
    this.observe(this.store.read(PROBE_KEY)).then(done, done);
  }

  private wait(end: () => void): Cancel {
    const wait = { until: this.clock.mono() + WAIT_MS, end };
    this.waits.add(wait);
    this.clock.beginWait();
    this.timer ??= runtimeOf(this.store).background(WAIT_MS, () => this.endWaits());
    return () => this.removeWait(wait);
  }

  private removeWait(wait: Wait): void {
    if (this.waits.delete(wait)) this.clock.endWait();
  }

  private endWaits(): void {
    const runtime = runtimeOf(this.store);
    // The timer stays set meanwhile, so a wait that begins here starts no second one.
    for (const wait of this.waits) {
      const leftMs = wait.until - this.clock.mono();
      if (leftMs > 0) return void (this.timer = runtime.background(leftMs, () => this.endWaits()));
      this.removeWait(wait);
      this.noteLateness();
      wait.end();
    }
    this.timer = undefined;
  }

  private noteAnswer(): void {
    this.answeredAt = this.clock.mono();
    this.isSilent = false;
  }

  /** An engine that answers others is only busy. The wait then slows down those who write in a loop. */
  private noteLateness(): void {
    this.isSilent = this.clock.mono() - this.answeredAt >= WAIT_MS;
  }

  private count(key: string, change: number): void {
    const count = (this.unconfirmed.get(key) ?? 0) + change;
    if (count > 0) this.unconfirmed.set(key, count);
    else this.unconfirmed.delete(key);
  }
}
