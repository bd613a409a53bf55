/** The logger of all packages. Keys, topics, names and error texts come from users and peers, and must stay text in the log. */
import { Logger } from '@nestjs/common';
import { escaped } from '../support/printable.js';
import { describeError, stackOf } from '../support/unknown-value.js';

/** A message is one line without terminal escapes. Only the frames of a stack get lines of their own. */
export class TextLogger extends Logger {
  /** Logs one line. */
  override log(message: string): void {
    super.log(escaped(message));
  }

  /** Logs one line as a warning. */
  override warn(message: string): void {
    super.warn(escaped(message));
  }

  /** Logs one line for debugging. */
  override debug(message: string): void {
    super.debug(escaped(message));
  }

  /** Logs an error of the application with its causes and their stacks. */
  reportFailure(what: string, error: unknown): void {
    this.error(`${what}: ${describeError(error)}`, stackOf(error));
  }

  /** Logs one line as an error, and the result of `stackOf`. */
  override error(message: string, ...stack: [stack?: string | undefined]): void {
    super.error(
      escaped(message),
      ...stack.map((text) =>
        text
          ?.split(/\n(?= {4}(?:at|caused by) )/)
          .map(escaped)
          .join('\n'),
      ),
    );
  }
}
