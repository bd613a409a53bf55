/** Repeats a request, and never has two of them under way. */

/** Pause after a request that was outdated before it ended, in milliseconds. */
const SOON_MS = 50;
/** Shortest pause while the page is hidden, in milliseconds. */
const HIDDEN_MS = 10_000;

export class Poller {
  private state: 'resting' | 'asking' | 'outdated' | 'stopped' = 'resting';
  private timer: number | undefined;

  /** @param ask resolves with the pause until the next request, in milliseconds */
  constructor(private readonly ask: () => Promise<number>) {}

  askNow(): void {
    if (this.state === 'resting') void this.run();
    else if (this.state === 'asking') this.state = 'outdated';
  }

  stop(): void {
    this.state = 'stopped';
    clearTimeout(this.timer);
  }

  private async run(): Promise<void> {
    clearTimeout(this.timer);
    this.state = 'asking';
    this.rest(await this.ask());
  }

  private rest(wantedMs: number): void {
    if (this.state === 'stopped') return;
    const pauseMs = this.state === 'outdated' ? SOON_MS : Math.max(wantedMs, document.hidden ? HIDDEN_MS : 0);
    this.state = 'resting';
    if (pauseMs < Infinity) this.timer = setTimeout(() => this.askNow(), pauseMs);
  }
}
