/**
 * Runs the control loop in a worker thread. The thread starts without any data. Once it has identified itself, it
 * receives the configuration and its message port.
 *
 *   state      hello      timeout, error, exit   end
 *   starting   running    gone                   gone
 *   running               gone                   gone
 *   gone
 */
import { MessageChannel } from 'node:worker_threads';
import { ClusterError } from '@nest-cluster/protocol';
import { monotonicMs } from '../../support/clock.js';
import { ControlThread, threadFile } from './control-thread.js';
import type { OpenLoopHost } from './loop-host.js';
import type { SpareThread } from './spare-thread.js';
import type { WorkerLaunch } from './worker-messages.js';

/** Time for a thread to load its file and say hello, in milliseconds. */
const HELLO_MS = 20_000;

type State =
  | { readonly type: 'starting'; readonly timer: NodeJS.Timeout }
  | { readonly type: 'running' }
  | { readonly type: 'gone' };

/** The first host takes the spare thread. */
export function workerHosts(spare?: SpareThread): OpenLoopHost {
  return ({ config, cell }, died) => {
    const thread = spare?.take() ?? new ControlThread(threadFile());
    const { port1, port2 } = new MessageChannel();
    const host = new WorkerHost(thread, { config, memory: cell.memory, port: port2 }, died);
    // In Deno, this does not return the port.
    port1.once('messageerror', died);
    return { port: port1, end: () => host.end() };
  };
}

export class WorkerHost {
  private state: State;

  constructor(
    private readonly thread: ControlThread,
    private readonly launch: Omit<WorkerLaunch, 'sentAt'>,
    private readonly died: (cause: Error) => void,
    helloMs = HELLO_MS,
  ) {
    const timer = setTimeout(() => this.gone(this.silent(helloMs)), helloMs);
    this.state = { type: 'starting', timer };
    void thread.hello.then(() => this.run());
    void thread.failure.then((cause) => this.gone(cause));
  }

  async end(): Promise<void> {
    this.leave();
    await this.thread.worker.terminate();
  }

  private run(): void {
    if (this.state.type !== 'starting') return;
    clearTimeout(this.state.timer);
    this.state = { type: 'running' };
    const launch: WorkerLaunch = { ...this.launch, sentAt: monotonicMs() };
    this.thread.worker.postMessage(launch, [launch.port]);
  }

  private gone(cause: Error): void {
    if (this.state.type === 'gone') return;
    this.leave();
    this.died(cause);
  }

  private leave(): void {
    if (this.state.type === 'starting') clearTimeout(this.state.timer);
    this.state = { type: 'gone' };
  }

  private silent(helloMs: number): ClusterError {
    return new ClusterError(
      'CLUSTER_OPTIONS_INVALID',
      `${this.thread.file} did not start as the cluster's worker thread within ${helloMs} ms; if it is a file of the application, rename it, or set thread: 'main'`,
    );
  }
}
