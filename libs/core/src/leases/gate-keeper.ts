/** Keeps the gate for new names of one server open (L21). `NameGate` decides. */
import { leaseTiming, NameGate } from '@nest-cluster/protocol';
import type { LeaseRegister } from '../backend/lease-register.js';
import { repeatRounds } from '../support/regular-task.js';
import type { BackgroundRuntime } from '../support/runtime.js';
import { requestInTime } from './request-in-time.js';

export async function keepGate(
  { read, write }: Pick<LeaseRegister, 'read' | 'write'>,
  leaseMs: number,
  closing: AbortSignal,
  runtime: BackgroundRuntime,
): Promise<void> {
  const { requestTimeoutMs, renewMs } = leaseTiming(leaseMs);
  const gate = new NameGate(leaseMs);
  const review = async (): Promise<number> => {
    const step = gate.step(await requestInTime(read, requestTimeoutMs, runtime), runtime.clocks().mono);
    if (step.type === 'wait') return step.ms;
    closing.throwIfAborted();
    const written = await requestInTime((signal) => write(step.change, signal), requestTimeoutMs, runtime);
    return written !== 'conflict' && written.era === step.change.era ? 0 : renewMs;
  };
  // The candidates report the failures of the same server.
  await repeatRounds(closing, runtime, () => review().catch(() => renewMs));
}
