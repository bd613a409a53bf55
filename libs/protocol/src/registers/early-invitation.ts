/**
 * A new leader may invite a replica before membership has reported that leader there. Under traffic, the next invitation has a later
 * version, and would cost a copy of the whole state. So the first one and its changes wait for the report, as if the link were slow (K7).
 */
import type { Incarnation } from '../node.js';
import type { RegisterContext } from './context.js';
import type { RegisterMessage, RegisterMessageOf } from './message.js';
import { isSame, sizeOf } from './register-table.js';

const BYTES_MAX = 4 * 1_024 * 1_024;
/** What a message or a change counts in addition to its content. */
const PART_BYTES = 128;

interface Kept {
  readonly from: Incarnation;
  readonly term: number;
  readonly messages: RegisterMessageOf<'lead' | 'changes'>[];
  bytes: number;
}

export class EarlyInvitation {
  private kept: Kept | undefined;

  constructor(private readonly context: RegisterContext) {}

  keepMessage(from: Incarnation, message: RegisterMessage): void {
    const { kept, context } = this;
    if (from === context.leader || (message.type !== 'lead' && message.type !== 'changes')) return;
    const isOfKept = kept?.from === from && kept.term === message.term;
    if (message.type === 'lead') {
      if (!isOfKept && message.base !== null && isSame(context.table.position, message.base))
        this.kept = { from, term: message.term, messages: [message], bytes: 0 };
    } else if (isOfKept) {
      kept.messages.push(message);
      kept.bytes += PART_BYTES;
      for (const { key, register } of message.changes) kept.bytes += PART_BYTES + sizeOf(key, register);
      if (kept.bytes > BYTES_MAX) this.kept = undefined;
    }
  }

  takeMessages(leader: Incarnation, token: number): readonly RegisterMessage[] {
    const { kept } = this;
    this.kept = undefined;
    return kept?.from === leader && kept.term >= token ? kept.messages : [];
  }

  onLinkClosed(peer: Incarnation): void {
    if (this.kept?.from === peer) this.kept = undefined;
  }
}
