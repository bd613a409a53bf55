/** Encodes messages about registers. */
import type {
  CallAnswer,
  CallQuestion,
  Condition,
  Lineage,
  Loss,
  Position,
  Receipt,
  ReceiptList,
  Attempt,
  Register,
  RegisterChange,
  RegisterMessage,
  RegisterOperation,
  RegisterOutcome,
} from '@nest-cluster/protocol';
import { ByteWriter } from '../../codecs/byte-writer.js';
import { CHANNELS } from '../../codecs/channels.js';
import {
  BRANCH_ID_BYTES_MAX,
  CALLER_BYTES_MAX,
  WRITER_BYTES_MAX,
  CAUSES,
  CONDITIONS,
  MS_MAX,
  OPERATIONS,
  OUTCOMES,
  REGISTER_KEY_BYTES_MAX,
  TYPES,
  WISHES,
} from './register-format.js';
import { writeNames, writeSeats, writeVoterList } from './voter-codec.js';

export function encodeRegisters(message: RegisterMessage, protocol?: number): Uint8Array {
  writer.start(protocol).message(message);
  return writer.finish();
}

class RegisterWriter extends ByteWriter {
  private lastCaller: string | undefined;
  private lastWriter: string | undefined;

  message(message: RegisterMessage): void {
    this.lastCaller = this.lastWriter = undefined;
    this.byte(CHANNELS.registers + TYPES.indexOf(message.type));
    switch (message.type) {
      case 'survey':
      case 'outdated':
      case 'fetch':
        return this.uint(message.term);
      case 'surveyed':
        this.uint(message.term);
        this.position(message.position);
        this.uint(Number(message.isSpare) + (message.isLoaded ? 2 + 4 * (message.voters ?? 0) : 0));
        return this.lineage(message.lineage);
      case 'lead':
        this.uint(message.term);
        this.position(message.base);
        this.uint(message.version);
        return this.lineage(message.lineage);
      case 'state':
        this.uint(message.term);
        this.position(message.position);
        this.flag(message.isLeader);
        this.flag(message.isFirst);
        this.flag(message.isLast);
        this.changes(message.changes, true);
        if (message.isLast) this.receipts(message.receipts);
        return this.lineage(message.lineage);
      case 'changes':
        this.uint(message.term);
        this.uint(message.after);
        this.uint(message.version);
        return this.changes(message.changes);
      case 'ack':
        this.uint(message.term);
        return this.uint(message.version);
      case 'ask':
        return this.ask(message);
      case 'asks':
        this.uint(message.asks.length);
        return message.asks.forEach((ask) => this.ask(ask));
      case 'compare':
        this.uint(message.round);
        this.uint(message.keys.length);
        for (const key of message.keys) this.utf8(key, REGISTER_KEY_BYTES_MAX);
        return this.uint(message.moves);
      case 'compared':
        this.uint(message.round);
        this.uint(message.sightings.length);
        for (const { time, revision, isMoving } of message.sightings) {
          this.uint(time);
          this.uint(revision);
          this.uint(Number(isMoving));
        }
        return this.uint(message.applied);
      case 'answer':
        return this.answer(message);
      case 'answers':
        this.uint(message.answers.length);
        return message.answers.forEach((answer) => this.answer(answer));
      case 'cancel':
        return this.uint(message.id);
      case 'seat':
        return this.byte(WISHES.indexOf(message.wish));
      case 'voters':
        this.flag(message.list !== null);
        if (message.list) writeVoterList(this, message.list);
        return;
      case 'propose':
        this.uint(message.proposal.id);
        this.uint(message.proposal.after);
        return writeSeats(this, message.proposal.voters);
      case 'consent':
        return this.uint(message.id);
      case 'loaded':
        return this.uint(message.revision);
      case 'waive':
        return writeNames(this, message.names);
      case 'unseated':
        return;
      case 'lost':
        return this.loss(message.loss);
    }
  }

  private position(position: Position | null): void {
    this.uint(position?.term ?? 0);
    this.uint(position?.version ?? 0);
  }

  /** Begins an optional field. True if it must be written. */
  private adds<Field>(field: Field | undefined): field is Field {
    this.flag(field !== undefined);
    return field !== undefined;
  }

  private attempt(attempt: Attempt | undefined): void {
    if (!this.adds(attempt)) return;
    this.uint(attempt.call);
    this.uint(attempt.term);
    this.uint(attempt.since);
  }

  private receipts(receipts: ReceiptList | undefined): void {
    if (!this.adds(receipts)) return;
    this.uint(receipts.after);
    this.uint(receipts.all.length);
    for (const receipt of receipts.all) this.receipt(receipt);
  }

  /** Most changes come from the same node as the one before. The length 0 stands for its text. */
  private repeated(text: string, last: string | undefined, bytesMax: number): string {
    if (text === last) this.byte(0);
    else this.utf8(text, bytesMax);
    return text;
  }

  private receipt({ caller, call, version }: Receipt): void {
    this.lastCaller = this.repeated(caller, this.lastCaller, CALLER_BYTES_MAX);
    this.uint(call);
    this.uint(version);
  }

  private lineage(lineage: Lineage | undefined): void {
    if (!this.adds(lineage)) return;
    this.utf8(lineage.id, BRANCH_ID_BYTES_MAX);
    this.uint(lineage.founding);
    this.uint(lineage.generation);
    this.uint(lineage.earlier.length);
    for (const { id, until, isMerged } of lineage.earlier) {
      this.utf8(id, BRANCH_ID_BYTES_MAX);
      this.uint(until);
      this.flag(isMerged);
    }
  }

  private loss({ cause, conflicts }: Loss): void {
    this.byte(CAUSES.indexOf(cause));
    this.uint(conflicts.length);
    for (const { key, kept, dropped } of conflicts) {
      this.utf8(key, REGISTER_KEY_BYTES_MAX);
      this.register(kept);
      this.register(dropped);
    }
  }

  private changes(changes: readonly RegisterChange[], isCopy = false): void {
    this.uint(changes.length);
    for (const { key, register, ageMs = 0, unrenewedMs = 0, receipt } of changes) {
      this.utf8(key, REGISTER_KEY_BYTES_MAX);
      this.register(register);
      if (isCopy) this.uint(Math.min(ageMs, MS_MAX));
      else if (this.adds(receipt)) this.receipt(receipt);
      if (isCopy) this.uint(Math.min(unrenewedMs, MS_MAX));
    }
  }

  /** Revisions start at 1, so 0 stands for no register. */
  private register(register: Register | undefined): void {
    this.uint(register?.revision ?? 0);
    if (register === undefined) return;
    this.uint(Math.ceil(register.ttlMs));
    this.value(register.value);
    if (this.adds(register.writer))
      this.lastWriter = this.repeated(register.writer, this.lastWriter, WRITER_BYTES_MAX);
    if (this.adds(register.time)) this.uint(register.time);
    if (this.adds(register.movedTime)) this.uint(register.movedTime);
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
        this.flag(operation.isUnique);
        if (this.adds(operation.writer)) this.utf8(operation.writer, WRITER_BYTES_MAX);
        if (this.adds(operation.time)) this.uint(operation.time);
    }
  }

  private condition(condition: Condition): void {
    this.byte(CONDITIONS.indexOf(condition.type));
    if (condition.type === 'revision') this.uint(condition.revision);
    if (condition.type === 'absent' && this.adds(condition.since)) this.uint(condition.since);
  }

  private ask({ id, operation, attempt }: CallQuestion): void {
    this.uint(id);
    this.operation(operation);
    this.attempt(attempt);
  }

  private answer({ id, outcome, needsCopy }: CallAnswer): void {
    this.uint(id);
    this.outcome(outcome);
    this.flag(needsCopy);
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
