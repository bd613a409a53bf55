/**
 * The calls of scripts on one connection. The first call of a script has its text, and later ones only its hash. If Redis has forgotten
 * it, the call is repeated with the text, and later calls may overtake it. So a caller must await each call before one that depends on it.
 */
import { hash } from 'node:crypto';
import { messageOf } from '@nest-cluster/core/engine';

/** Sends a call with the text of its script, or with the hash. */
type Send = (command: 'eval' | 'evalSha', script: string) => Promise<unknown>;

export class ScriptCalls {
  /** Resolves when none of the calls so far will be sent again. */
  allSent: Promise<unknown> = Promise.resolve();
  /** The scripts that the server should know. The package has a fixed number of them. */
  private readonly hashes = new Map<string, string>();
  /** The permissions of early releases lack `EVALSHA`. */
  private mayUseHashes = true;

  run(script: string, send: Send): Promise<unknown> {
    const known = this.hashes.get(script);
    if (known === undefined) return this.sendText(script, send);
    const answer = send('evalSha', known).catch((error: unknown) => {
      const message = messageOf(error);
      if (/^(?:NOPERM|ERR unknown command) .*evalsha/i.test(message)) this.mayUseHashes = false;
      else if (!message.startsWith('NOSCRIPT ')) throw error;
      this.hashes.clear();
      return this.sendText(script, send);
    });
    const earlier = this.allSent;
    const followEarlier = (): Promise<unknown> => earlier;
    this.allSent = answer.then(followEarlier, followEarlier);
    return answer;
  }

  private sendText(script: string, send: Send): Promise<unknown> {
    if (this.mayUseHashes) this.hashes.set(script, hash('sha1', script));
    return send('eval', script);
  }
}
