/** Decodes messages about registers. Decoded messages always match their type, whatever bytes the peer sent (W5). */
import type {
  CallAnswer,
  CallQuestion,
  Condition,
  Conflict,
  Lineage,
  Position,
  Incarnation,
  Receipt,
  Register,
  RegisterChange,
  RegisterMessage,
  RegisterOperation,
  RegisterOutcome,
} from '@nest-cluster/protocol';
import { ByteReader } from '../../codecs/byte-reader.js';
import { CHANNELS } from '../../codecs/channels.js';
import {
  BRANCH_ID_BYTES_MAX,
  BRANCHES_MAX,
  CALLER_BYTES_MAX,
  WRITER_BYTES_MAX,
  CAUSES,
  CHANGES_MAX,
  COMPARED_KEYS_MAX,
  CONDITIONS,
  MS_MAX,
  OPERATIONS,
  OUTCOMES,
  REGISTER_KEY_BYTES_MAX,
  TYPES,
  WISHES,
} from './register-format.js';
import { isValue } from '../../codecs/value-check.js';
import { VALUE_BYTES_CAP } from '../../codecs/value-format.js';
import { readNames, readSeats, readVoterList } from './voter-codec.js';

/** Undefined for anything but exactly one message within the bounds. */
export function decodeRegisters(bytes: Uint8Array, protocol?: number): RegisterMessage | undefined {
  const reader = new RegisterReader(bytes, protocol);
  const message = reader.message();
  return reader.isComplete ? message : undefined;
}

/** Most changes come from the same node as the one before. Replicas keep these texts, so equal ones share their memory. */
function sharing(): (text: string) => string {
  let last = '';
  return (text) => (text === last ? last : (last = text));
}

const [sharedCaller, sharedWriter] = [sharing(), sharing()];

class RegisterReader extends ByteReader {
  private lastCaller: string | undefined;
  private lastWriter: string | undefined;

  message(): RegisterMessage | undefined {
    const type = TYPES[this.byte() - CHANNELS.registers];
    switch (type) {
      case 'survey':
      case 'outdated':
      case 'fetch':
        return { type, term: this.uint() };
      case 'surveyed':
        return { type, term: this.uint(), position: this.place(), ...this.origin(), ...this.lineage() };
      case 'lead':
        return { type, term: this.uint(), base: this.place(), version: this.uint(), ...this.lineage() };
      case 'state':
        return this.state(type);
      case 'compare':
      case 'compared':
        return this.comparison(type);
      case 'changes':
        return { type, term: this.uint(), after: this.uint(), version: this.uint(), changes: this.changes() };
      case 'ack':
        return { type, term: this.uint(), version: this.uint() };
      case 'ask':
        return this.ask(type);
      case 'asks':
        return {
          type,
          asks: this.list(CHANGES_MAX, 4, () => this.ask('ask')).filter((ask) => ask !== undefined),
        };
      case 'answer':
        return this.answer();
      case 'answers':
        return { type, answers: this.list(CHANGES_MAX, 3, () => this.answer()) };
      case 'cancel':
        return { type, id: this.uint() };
      case 'seat':
      case 'voters':
      case 'propose':
      case 'consent':
      case 'waive':
      case 'loaded':
      case 'unseated':
      case 'lost':
        return this.aboutVoters(type);
      case undefined:
        this.fail();
        return undefined;
    }
  }

  private origin(): { readonly isSpare: boolean; readonly isLoaded?: true; readonly voters?: number } {
    const bits = this.uint();
    const voters = Math.floor(bits / 4);
    return { isSpare: bits % 2 === 1, ...(bits >= 2 && { isLoaded: true }), ...(voters > 0 && { voters }) };
  }

  private state(type: 'state'): RegisterMessage {
    const [term, position] = [this.uint(), this.place() ?? { term: 0, version: 0 }];
    const [isLeader, isFirst, isLast] = [this.flag(), this.flag(), this.flag()];
    const changes = this.changes(true);
    const receipts = isLast &&
      this.flag() && { after: this.uint(), all: this.list(CHANGES_MAX, 4, () => this.receipt()) };
    return {
      type,
      term,
      position,
      isLeader,
      isFirst,
      isLast,
      changes,
      ...(receipts && { receipts }),
      ...this.lineage(),
    };
  }

  private receipt(): Receipt {
    this.lastCaller = sharedCaller(this.utf8(CALLER_BYTES_MAX, this.lastCaller));
    return { caller: this.lastCaller as Incarnation, call: this.uint(), version: this.uint() };
  }

  private comparison(type: 'compare' | 'compared'): RegisterMessage {
    const round = this.uint();
    if (type === 'compare')
      return {
        type,
        round,
        keys: this.list(COMPARED_KEYS_MAX, 2, () => this.utf8(REGISTER_KEY_BYTES_MAX)),
        moves: this.uint(),
      };
    const sightings = this.list(COMPARED_KEYS_MAX, 2, () => ({
      time: this.uint(),
      revision: this.uint(),
      isMoving: this.uint() > 0,
    }));
    return { type, round, sightings, applied: this.uint() };
  }

  private place(): Position | null {
    const position = { term: this.uint(), version: this.uint() };
    return position.term === 0 && position.version === 0 ? null : position;
  }

  private aboutVoters(
    type: 'seat' | 'voters' | 'propose' | 'consent' | 'waive' | 'loaded' | 'unseated' | 'lost',
  ): RegisterMessage | undefined {
    if (type === 'voters') return { type, list: this.flag() ? readVoterList(this) : null };
    if (type === 'propose')
      return { type, proposal: { id: this.uint(), after: this.uint(), voters: readSeats(this) } };
    if (type === 'consent') return { type, id: this.uint() };
    if (type === 'waive') return { type, names: readNames(this) };
    if (type === 'loaded') return { type, revision: this.uint() };
    if (type === 'unseated') return { type };
    if (type === 'seat') {
      const wish = WISHES[this.byte()];
      return wish && { type, wish };
    }
    const cause = CAUSES[this.byte()];
    return (
      cause && { type, loss: { cause, conflicts: this.list(CHANGES_MAX, 3, () => this.conflict()).flat() } }
    );
  }

  private conflict(): Conflict[] {
    const [key, kept, dropped] = [this.utf8(REGISTER_KEY_BYTES_MAX), this.register(), this.register()];
    if (dropped === undefined) this.fail();
    return dropped === undefined ? [] : [{ key, kept, dropped }];
  }

  private lineage(): { lineage?: Lineage } {
    if (!this.flag()) return {};
    const [id, founding, generation] = [this.utf8(BRANCH_ID_BYTES_MAX), this.uint(), this.uint()];
    const earlier = this.list(BRANCHES_MAX, 3, () => ({
      id: this.utf8(BRANCH_ID_BYTES_MAX),
      until: this.uint(),
      isMerged: this.flag(),
    }));
    return { lineage: { id, founding, generation, earlier } };
  }

  private changes(hasAges = false): RegisterChange[] {
    return this.list(CHANGES_MAX, 3, () => {
      const key = this.utf8(REGISTER_KEY_BYTES_MAX);
      const register = this.register();
      if (!hasAges) return this.flag() ? { key, register, receipt: this.receipt() } : { key, register };
      const ageMs = this.uint(MS_MAX);
      const unrenewedMs = this.uint(MS_MAX);
      const copy = ageMs === 0 ? { key, register } : { key, register, ageMs };
      return unrenewedMs === 0 ? copy : { ...copy, unrenewedMs };
    });
  }

  private register(): Register | undefined {
    const revision = this.uint();
    if (revision === 0) return undefined;
    const ttlMs = this.uint(MS_MAX);
    const value = this.value();
    const register: { -readonly [Field in keyof Register]: Register[Field] } = { value, ttlMs, revision };
    if (this.flag())
      register.writer = this.lastWriter = sharedWriter(this.utf8(WRITER_BYTES_MAX, this.lastWriter));
    if (this.flag()) register.time = this.uint();
    if (this.flag()) register.movedTime = this.uint();
    return register;
  }

  private value(): string {
    const text = this.latin1(this.uint(VALUE_BYTES_CAP));
    if (!isValue(text)) this.fail();
    return text;
  }

  private ask(type: 'ask'): CallQuestion | undefined {
    const id = this.uint();
    const operation = this.operation();
    if (!this.flag()) return operation && { type, id, operation };
    const attempt = { call: this.uint(), term: this.uint(), since: this.uint() };
    return operation && { type, id, operation, attempt };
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
          ...(this.flag() && { writer: this.utf8(WRITER_BYTES_MAX) }),
          ...(this.flag() && { time: this.uint() }),
        };
      case undefined:
        this.fail();
        return undefined;
    }
  }

  private condition(): Condition {
    const type = CONDITIONS[this.byte()];
    if (type === 'absent' && this.flag()) return { type, since: this.uint() };
    if (type === 'revision') return { type, revision: this.uint() };
    if (type === undefined) this.fail();
    return { type: type ?? 'none' };
  }

  private answer(): CallAnswer {
    return { type: 'answer', id: this.uint(), outcome: this.outcome(), needsCopy: this.flag() };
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
