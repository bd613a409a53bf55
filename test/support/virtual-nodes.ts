/** Virtual time for the applications that a spec file starts itself, because they have HTTP or WebSocket clients. */
import { VirtualTime } from '@nest-cluster/testing';
import { until as untilReal } from './until.js';

/** Virtual time that passes between two looks at a condition, in milliseconds. */
const STEP_MS = 100;

/** Jest loads this module again for each spec file. */
export const time = new VirtualTime();

/** Waits for a condition that needs both virtual time and real sockets. */
export const until: typeof untilReal = (what, ask, patienceMs) => {
  let looks = 0;
  const look = async (): Promise<Awaited<ReturnType<typeof ask>>> => {
    if (looks++ > 0) await time.advance(STEP_MS);
    return await ask();
  };
  return untilReal(what, look, patienceMs);
};

/** Settles like a request to a node that answers only after some virtual time. */
export async function answered<Answer>(request: Promise<Answer>): Promise<Answer> {
  let hasSettled = false;
  void Promise.allSettled([request]).then(() => (hasSettled = true));
  await until('the request is answered', () => hasSettled);
  return request;
}
