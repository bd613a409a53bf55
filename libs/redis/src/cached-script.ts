/**
 * A script that is called by its hash, so Redis need not read and hash its text each time. A call that Redis refuses for that is
 * repeated with the text, and later requests may overtake it. So a caller must await each call before one that depends on it.
 */
import { createHash } from 'node:crypto';
import { messageOf } from '@nest-cluster/core/engine';

export class CachedScript {
  /** Undefined if the user may only call `EVAL`. */
  hash: string | undefined;

  constructor(readonly text: string) {
    this.hash = createHash('sha1').update(text).digest('hex');
  }

  /** Takes the error of a call by hash. Returns true if the script has not run, and would with its text. */
  needsText(error: unknown): boolean {
    const message = messageOf(error);
    if (!/^(?:NOPERM|ERR unknown command) .*evalsha/i.test(message)) return message.startsWith('NOSCRIPT ');
    this.hash = undefined;
    return true;
  }
}
