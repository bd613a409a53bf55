/** Calls the acts of a child process. The caller must end it. */
import type { ChildProcess } from 'node:child_process';

interface Answer {
  readonly id?: number;
  readonly result?: unknown;
  readonly error?: { readonly code: string; readonly message: string };
  readonly acked?: string;
}

const ENDED = { code: 'ENDED', message: 'the process has ended' };

export class ProcessDriver {
  /** Keys of acknowledged writes. */
  readonly acked: string[] = [];
  private readonly waiting = new Map<number, (answer: Answer) => void>();
  private lastId = 0;

  constructor(readonly process: ChildProcess) {
    process.once('exit', () => {
      for (const answer of this.waiting.values()) answer({ error: ENDED });
    });
    process.on('message', (message: Answer) => {
      if (message.acked !== undefined) this.acked.push(message.acked);
      if (message.id !== undefined) this.waiting.get(message.id)?.(message);
    });
  }

  ask<Result = unknown>(act: string, ...args: readonly unknown[]): Promise<Result> {
    const id = ++this.lastId;
    return new Promise((resolve, reject) => {
      this.waiting.set(id, ({ result, error }) => {
        this.waiting.delete(id);
        if (error) reject(Object.assign(new Error(error.message), { code: error.code }));
        // The caller knows the type of the result.
        else resolve(result as Result);
      });
      this.process.send({ id, act, args }, (error) => error && this.waiting.get(id)?.({ error: ENDED }));
    });
  }

  signal(signal: NodeJS.Signals): void {
    this.process.kill(signal);
  }

  async end(): Promise<void> {
    if (this.process.exitCode !== null || this.process.signalCode !== null) return;
    const gone = new Promise((resolve) => this.process.once('exit', resolve));
    this.signal('SIGCONT');
    this.signal('SIGKILL');
    await gone;
  }
}
