/** Encodes messages about registers. */
import type {
  Condition,
  Position,
  Register,
  RegisterChange,
  RegisterMessage,
  RegisterOperation,
  RegisterOutcome,
} from '@nest-cluster/protocol';
import { ByteWriter } from './byte-writer.js';
import { CHANNELS } from './channels.js';
import { CONDITIONS, OPERATIONS, OUTCOMES, REGISTER_KEY_BYTES_MAX, TYPES } from './register-format.js';

export function encodeRegisters(message: RegisterMessage, protocol?: number): Uint8Array {
  writer.start(protocol).message(message);
  return writer.finish();
}

class RegisterWriter extends ByteWriter {
  message(message: RegisterMessage): void {
    this.byte(CHANNELS.registers + TYPES.indexOf(message.type));
    switch (message.type) {
      case 'survey':
      case 'outdated':
      case 'fetch':
        return this.uint(message.term);
      case 'surveyed':
        this.uint(message.term);
        this.position(message.position);
        return this.flag(message.isSpare);
      case 'lead':
        this.uint(message.term);
        this.position(message.base);
        return this.uint(message.version);
      case 'state':
        this.uint(message.term);
        this.position(message.position);
        this.flag(message.isLeader);
        this.flag(message.isFirst);
        this.flag(message.isLast);
        return this.changes(message.changes);
      case 'changes':
        this.uint(message.term);
        this.uint(message.after);
        this.uint(message.version);
        return this.changes(message.changes);
      case 'ack':
        this.uint(message.term);
        return this.uint(message.version);
      case 'ask':
        this.uint(message.id);
        return this.operation(message.operation);
      case 'answer':
        this.uint(message.id);
        this.outcome(message.outcome);
        return this.flag(message.needsCopy);
      case 'cancel':
        return this.uint(message.id);
    }
  }

  private position(position: Position | null): void {
    this.uint(position?.term ?? 0);
    this.uint(position?.version ?? 0);
  }

  private changes(changes: readonly RegisterChange[]): void {
    this.uint(changes.length);
    for (const { key, register } of changes) {
      this.utf8(key, REGISTER_KEY_BYTES_MAX);
      this.register(register);
    }
  }

  /** Revisions start at 1, so 0 stands for no register. */
  private register(register: Register | undefined): void {
    this.uint(register?.revision ?? 0);
    if (register === undefined) return;
    this.uint(Math.ceil(register.ttlMs));
    this.value(register.value);
  }

  private value(text: string): void {
    this.uint(text.length);
    this.latin1(text);
  }

  private operation(operation: RegisterOperation): void {
    this.byte(OPERATIONS.indexOf(operation.type));
    this.utf8(operation.key, REGISTER_KEY_BYTES_MAX);
    switch (operation.type) {
      case 'read':
        return;
      case 'renew':
        return this.uint(operation.revision);
      case 'delete':
        return this.condition(operation.condition);
      case 'write':
        this.condition(operation.condition);
        this.value(operation.value);
        this.uint(Math.ceil(operation.ttlMs));
        this.uint(Math.ceil(operation.waitMs));
        return this.flag(operation.isUnique);
    }
  }

  private condition(condition: Condition): void {
    this.byte(CONDITIONS.indexOf(condition.type));
    if (condition.type === 'revision') this.uint(condition.revision);
  }

  private outcome(outcome: RegisterOutcome): void {
    this.byte(OUTCOMES.indexOf(outcome.type));
    if (outcome.type === 'refused') this.flag(outcome.reason === 'full');
    if (outcome.type !== 'done' && outcome.type !== 'conflict') return;
    this.uint(outcome.version);
    this.register(outcome.register);
  }
}

const writer = new RegisterWriter();
