/**
 * Warns once if shutdown hooks are disabled. Nest closes an application on SIGTERM only when they are
 * enabled. Otherwise the other nodes see every restart as a crash, and wait for the lease to expire (N2).
 */
import type { Cancel, Runtime } from '../../support/runtime.js';
import type { ClusterWarnings } from './warnings.js';

/**
 * Delay of the check after the start, in milliseconds. Some applications enable the hooks after `listen()`.
 */
const CHECK_AFTER_MS = 1_000;

export class HooksReminder {
  private timer: Cancel | undefined;

  constructor(
    private readonly warnings: ClusterWarnings,
    private readonly runtime: Runtime,
    private readonly listeners: Pick<NodeJS.Process, 'listenerCount'> = process,
  ) {}

  start(): void {
    this.timer = this.runtime.background(CHECK_AFTER_MS, () => this.check());
  }

  stop(): void {
    this.timer?.();
  }

  private check(): void {
    const areOff = (): boolean => this.listeners.listenerCount('SIGTERM') === 0;
    if (!areOff()) return;
    this.warnings.raise(
      'CLUSTER_HOOKS_OFF',
      'shutdown hooks are off: SIGTERM ends this process at once, and the other nodes treat each restart as a crash; the next ' +
        'leader then waits for the lease to expire. Call app.enableShutdownHooks() before app.listen()',
      { holds: areOff },
    );
  }
}
