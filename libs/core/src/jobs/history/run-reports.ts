/** What a node says about each attempt that has ended, with or without a history. */
import {
  selectOwnFrames,
  shortenMessage,
  shortenStack,
  type EndedRun,
  type RunEnd,
} from '@nest-cluster/protocol';
import { describeError, stackOf } from '../../support/unknown-value.js';
import type { EventDispatcher } from '../../node/events/event-dispatcher.js';
import { TextLogger } from '../../telemetry/text-logger.js';
import { idOf } from '../storing/keys-and-encoding.js';
import { CronEndedEvent } from './cluster-run.js';
import { nameRun } from './run-rows.js';

const MESSAGE_CHARS_MAX = 1_000;
const STACK_CHARS_MAX = 2_000;

const logger = new TextLogger('ClusterRuns');

/** The part of an error that is stored. The log gets all of it. */
export function summarizeError(error: unknown, hasFailed: boolean): Pick<RunEnd, 'error' | 'stack'> {
  const stack = hasFailed ? stackOf(error) : undefined;
  return {
    error: error === undefined ? null : shortenMessage(describeError(error), MESSAGE_CHARS_MAX),
    stack: stack && shortenStack(selectOwnFrames(stack), STACK_CHARS_MAX),
  };
}

/** `key`: that of the job or the schedule. */
export function reportAttempt(events: EventDispatcher, key: string, run: EndedRun, at: number): void {
  const { attempt, node, result, durationMs } = run;
  const time = durationMs === null ? '' : ` after ${durationMs} ms`;
  logger.debug(`attempt ${attempt} of ${idOf(key)} on ${node} ended${time}: ${result}`);
  if (events.hasListener('cronEnded'))
    events.emit(new CronEndedEvent(idOf(key), Object.freeze(nameRun(key, run)), at));
}
