/** Virtual time that runs by itself. Unlike `VirtualTime`, it needs no promise and no turn of the event loop for each event. */

interface Timer {
  readonly due: number;
  act: (() => void) | undefined;
}

/** Node empties its microtasks between the immediates of one turn, so each of them can be an event. */
const EVENTS_PER_TURN = 64;
/** After so many events at one instant, a millisecond passes. Otherwise a loop that polls would stop the clock. */
const FREE_EVENTS = 2_000;

export class Clock {
  now = Date.parse('2030-01-01T00:00:00Z');
  /** The next one is last. */
  private readonly timers: Timer[] = [];
  private eventsNow = 0;
  private isRunning = true;

  constructor() {
    for (let count = 0; count < EVENTS_PER_TURN; count++) setImmediate(this.step);
  }

  after(ms: number, act: () => void): () => void {
    const { timers } = this;
    const timer: Timer = { due: this.now + Math.ceil(ms), act };
    let index = timers.length;
    for (let next = timers.at(-1); next !== undefined && next.due <= timer.due; next = timers[index - 1])
      timers[index--] = next;
    timers[index] = timer;
    return () => void (timer.act = undefined);
  }

  stop(): void {
    this.isRunning = false;
  }

  private readonly step = (): void => {
    if (!this.isRunning) return;
    setImmediate(this.step);
    let timer = this.timers.pop();
    while (timer !== undefined && timer.act === undefined) timer = this.timers.pop();
    if (timer === undefined) return;
    if (timer.due > this.now || ++this.eventsNow > FREE_EVENTS) {
      this.now = Math.max(timer.due, this.now + 1);
      this.eventsNow = 0;
    }
    timer.act?.();
  };
}
