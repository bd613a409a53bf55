/** Decodes messages about registers. Decoded messages always match their type, whatever bytes the peer sent (W5). */
import type {
  Condition,
  Position,
  Register,
  RegisterChange,
  RegisterMessage,
  RegisterOperation,
  RegisterOutcome,
} from '@nest-cluster/protocol';
import { ByteReader } from './byte-reader.js';
import { CHANNELS } from './channels.js';
import {
  CONDITIONS,
  OPERATIONS,
  OUTCOMES,
  REGISTER_KEY_BYTES_MAX,
  TYPES,
  CHANGES_MAX,
  MS_MAX,
} from './register-format.js';
import { isValue } from './value-check.js';
import { VALUE_BYTES_CAP } from './value-format.js';

/** Undefined for anything but exactly one message within the bounds. */
export function decodeRegisters(bytes: Uint8Array, protocol?: number): RegisterMessage | undefined {
  const reader = new RegisterReader(bytes, protocol);
  const message = reader.message();
  return reader.isComplete ? message : undefined;
}

class RegisterReader extends ByteReader {
  message(): RegisterMessage | undefined {
    const type = TYPES[this.byte() - CHANNELS.registers];
    switch (type) {
      case 'survey':
      case 'outdated':
      case 'fetch':
        return { type, term: this.uint() };
      case 'surveyed':
        return { type, term: this.uint(), position: this.place(), isSpare: this.flag() };
      case 'lead':
        return { type, term: this.uint(), base: this.place(), version: this.uint() };
      case 'state':
        return {
          type,
          term: this.uint(),
          position: this.place() ?? { term: 0, version: 0 },
          isLeader: this.flag(),
          isFirst: this.flag(),
          isLast: this.flag(),
          changes: this.changes(),
        };
      case 'changes':
        return { type, term: this.uint(), after: this.uint(), version: this.uint(), changes: this.changes() };
      case 'ack':
        return { type, term: this.uint(), version: this.uint() };
      case 'ask':
        return this.ask(type);
      case 'answer':
        return { type, id: this.uint(), outcome: this.outcome(), needsCopy: this.flag() };
      case 'cancel':
        return { type, id: this.uint() };
      case undefined:
        this.fail();
        return undefined;
    }
  }

  private place(): Position | null {
    const position = { term: this.uint(), version: this.uint() };
    return position.term === 0 && position.version === 0 ? null : position;
  }

  private changes(): RegisterChange[] {
    return this.list(CHANGES_MAX, 3, () => ({
      key: this.utf8(REGISTER_KEY_BYTES_MAX),
      register: this.register(),
    }));
  }

  private register(): Register | undefined {
    const revision = this.uint();
    return revision === 0 ? undefined : { revision, ttlMs: this.uint(MS_MAX), value: this.value() };
  }

  private value(): string {
    const text = this.latin1(this.uint(VALUE_BYTES_CAP));
    if (!isValue(text)) this.fail();
    return text;
  }

  private ask(type: 'ask'): RegisterMessage | undefined {
    const id = this.uint();
    const operation = this.operation();
    return operation && { type, id, operation };
  }

  private operation(): RegisterOperation | undefined {
    const type = OPERATIONS[this.byte()];
    const key = this.utf8(REGISTER_KEY_BYTES_MAX);
    switch (type) {
      case 'read':
        return { type, key };
      case 'renew':
        return { type, key, revision: this.uint() };
      case 'delete':
        return { type, key, condition: this.condition() };
      case 'write':
        return {
          type,
          key,
          condition: this.condition(),
          value: this.value(),
          ttlMs: this.uint(MS_MAX),
          waitMs: this.uint(MS_MAX),
          isUnique: this.flag(),
        };
      case undefined:
        this.fail();
        return undefined;
    }
  }

  private condition(): Condition {
    const type = CONDITIONS[this.byte()];
    if (type === 'revision') return { type, revision: this.uint() };
    if (type === undefined) this.fail();
    return { type: type ?? 'none' };
  }

  private outcome(): RegisterOutcome {
    const type = OUTCOMES[this.byte()];
    if (type === 'refused') return { type, reason: this.flag() ? 'full' : 'noLeader' };
    if (type === 'done' || type === 'conflict')
      return { type, version: this.uint(), register: this.register() };
    if (type === undefined) this.fail();
    return { type: 'unknown' };
  }
}
