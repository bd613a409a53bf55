/** Gives the store the time of its engine (S16). If the engine has no clock, the other nodes give it. */
import type { Subscription } from 'rxjs';
import { RequestTimeouts } from '../../support/request-timeouts.js';
import { inBackground, type Cancel } from '../../support/runtime.js';
import type { StoreEngine } from '../../backend/store-engine.js';
import type { StoreClock } from '../../coordination/store-clock.js';

/** Intervals of the readings, in milliseconds: as a rule, and after one that has failed or has changed the time. */
const READ_MS = { usual: 30_000, soon: 1_000 };
const TIMEOUT_MS = 5_000;

export class EngineClock {
  private reading: Promise<void> | undefined;
  private cancel: Cancel | undefined;
  private readonly questions: Subscription;
  private readonly timeouts: RequestTimeouts;

  constructor(
    private readonly engine: StoreEngine,
    system: string,
    private readonly clock: StoreClock,
  ) {
    clock.followsEngine = engine.readClock !== undefined;
    this.timeouts = new RequestTimeouts(TIMEOUT_MS, system, inBackground(clock.runtime));
    this.questions = clock.questions.subscribe(() => this.readAgain());
  }

  /** Resolves when the time is known. Rejects with the error of the engine. */
  learn(): Promise<void> {
    const { engine, clock } = this;
    if (clock.isKnown) return Promise.resolve();
    return engine.readClock ? this.read() : new Promise((resolve) => clock.whenKnown(resolve));
  }

  close(): void {
    this.questions.unsubscribe();
    this.cancel?.();
    this.timeouts.close(new Error('the application has stopped'));
  }

  private read(): Promise<void> {
    return (this.reading ??= this.request());
  }

  private async request(): Promise<void> {
    const { engine, clock } = this;
    const { mono, background } = clock.runtime;
    const sentAt = mono();
    let waitMs = clock.isKnown ? READ_MS.soon : READ_MS.usual;
    try {
      const micros = await this.timeouts.within(async (signal) => engine.readClock?.(signal));
      const hasMoved = clock.learnEngine({
        wall: Math.floor(Number(micros) / 1_000),
        sentAt,
        answeredAt: mono(),
      });
      waitMs = hasMoved || clock.isAsking ? READ_MS.soon : READ_MS.usual;
    } finally {
      this.reading = undefined;
      this.cancel?.();
      if (!this.questions.closed) this.cancel = background(waitMs, () => this.readAgain());
    }
  }

  /** The probe of the feed logs that the engine does not respond. */
  private readAgain(): void {
    if (this.engine.readClock) this.read().catch(() => undefined);
  }
}
