/** Sends notes to the witness, which outlives the containers and their logs. */
import { randomUUID } from 'node:crypto';
import { request } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Fact, Signature } from './notes.js';
import { RELEASE } from './release.js';

const ATTEMPTS = 20;
const PROCESS = randomUUID().slice(0, 8);
let count = 0;

/** Resolves with the answer of the witness. */
export async function tellWitness(fact: Fact): Promise<string> {
  const signature: Signature = { process: PROCESS, number: count++, release: RELEASE, at: Date.now() };
  for (let attempt = 1; ; attempt++) {
    try {
      return await post(JSON.stringify({ ...fact, ...signature }));
    } catch (error) {
      if (attempt === ATTEMPTS) throw error;
      await sleep(250);
    }
  }
}

function post(body: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const options = { method: 'POST', signal: AbortSignal.timeout(5_000) };
    request('http://witness:4000', options, (response) => resolve(text(response)))
      .on('error', reject)
      .end(body);
  });
}
