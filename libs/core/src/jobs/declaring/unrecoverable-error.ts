import { isObject } from '../../support/unknown-value.js';
import { classesOf } from '../../methods/methods.js';

/** A job or a handler of schedules throws this error if another attempt is useless. The tick has failed, and is not repeated. */
export class UnrecoverableError extends Error {
  override name = 'UnrecoverableError';
}

/** BullMQ's error of this name means the same, and an editor may import either. */
export function isUnrecoverable(error: unknown): boolean {
  return (
    error instanceof UnrecoverableError ||
    (isObject(error) && classesOf(error).some(({ name }) => name === 'UnrecoverableError'))
  );
}
