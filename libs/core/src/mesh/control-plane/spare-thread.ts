/**
 * A worker thread that loads its code while Nest creates the providers of the application. It has no configuration, and does not keep
 * the process running. Failures are ignored here: the control plane then starts another thread, and reports them.
 */
import { BACKGROUND_RUNTIME, type Cancel } from '../../support/runtime.js';
import { ControlThread, threadFile } from './control-thread.js';

/** An unused thread ends after this time, in milliseconds. An application may be created, and never started or closed. */
const UNUSED_MS = 10_000;

export class SpareThread {
  private spare: { readonly thread: ControlThread; readonly cancel: Cancel } | undefined;

  start(file: () => string = threadFile, unusedMs = UNUSED_MS): void {
    let thread: ControlThread;
    try {
      thread = new ControlThread(file());
    } catch {
      return;
    }
    thread.worker.unref();
    this.spare = { thread, cancel: BACKGROUND_RUNTIME.after(unusedMs, () => void this.close()) };
    void thread.failure.then(() => this.close());
  }

  /** The caller owns the thread from now on. */
  take(): ControlThread | undefined {
    const { spare } = this;
    this.spare = undefined;
    spare?.cancel();
    spare?.thread.worker.ref();
    return spare?.thread;
  }

  async close(): Promise<void> {
    await this.take()?.worker.terminate();
  }
}
