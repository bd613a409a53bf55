/** The channel between the main thread and its control loop. */
import { EventEmitter } from 'node:events';
import type { Runtime } from '../../support/runtime.js';

/** One end of the channel: what both sides use of a `MessagePort`. */
export interface LoopPort<Sent, Received> {
  postMessage(message: Sent): void;
  on(event: 'message', listener: (message: Received) => void): unknown;
  /** Closes both ends. */
  close(): void;
}

/**
 * A channel within one thread. Copies of the messages arrive in a later turn, in order. Virtual time could not tell
 * whether a `MessageChannel` still has messages on their way.
 */
export function localChannel<One, Other>(
  runtime: Runtime,
): readonly [LoopPort<One, Other>, LoopPort<Other, One>] {
  const ends = new EventEmitter();
  const end = <Sent, Received>(near: string, far: string): LoopPort<Sent, Received> => ({
    postMessage: (message) => {
      const copy = structuredClone(message);
      runtime.soon(() => ends.emit(far, copy));
    },
    on: (_event, listener) => ends.on(near, listener),
    close: () => void ends.removeAllListeners(),
  });
  return [end('one', 'other'), end('other', 'one')];
}
