/** For tests: the register of choices, without its replication. The simulator runs the real one. */
import type { RegisterOperation, RegisterOutcome } from '../registers/message.js';

export class ChoiceRegister {
  hasLeader = true;
  private revision = 0;
  private ttlMs = 0;
  private until = -Infinity;
  private readonly calls: {
    operation: RegisterOperation;
    at: number;
    settle: (outcome: RegisterOutcome) => void;
  }[] = [];

  call(operation: RegisterOperation, at: number, settle: (outcome: RegisterOutcome) => void): void {
    if (this.hasLeader) this.calls.push({ operation, at, settle });
  }

  serve(now: number): void {
    for (const call of this.calls.splice(0)) {
      const { operation, at, settle } = call;
      if (operation.type === 'write' && now < Math.min(this.until, at + operation.waitMs))
        this.calls.push(call);
      else {
        const type = this.execute(operation, now) ? 'done' : 'conflict';
        const { revision, ttlMs } = this;
        settle({ type, register: { value: '', revision, ttlMs }, version: revision });
      }
    }
  }

  private execute(operation: RegisterOperation, now: number): boolean {
    const expected = operation.type === 'delete' ? operation.condition : operation;
    const isHeld = now < this.until;
    if ('revision' in expected ? !isHeld || expected.revision !== this.revision : isHeld) return false;
    if (operation.type === 'write') [this.revision, this.ttlMs] = [this.revision + 1, operation.ttlMs];
    this.until = operation.type === 'delete' ? -Infinity : now + this.ttlMs;
    return true;
  }
}
