/** Validates arguments of `ClusterBus` before anything is sent or registered. */
import { inspect } from 'node:util';
import { ClusterError } from '@nest-cluster/protocol';
import { TIMER_MAX_MS } from '../support/runtime.js';
import { isRecord } from '../support/unknown-value.js';
import { TOPIC_BYTES_MAX } from '../codecs/bus-format.js';
import { numberOf } from '../support/typed-value.js';
import { noteUnknown } from '../options/call-options.js';
import type { WithDurations } from '../support/duration-options.js';
import { isTemporal } from '../support/temporal.js';

const GROUP_BYTES_MAX = 512;
const TIMEOUT_MS = 5_000;
const REQUEST_OPTIONS = ['timeoutMs', 'signal'];

/** Options of `request` and `ask`. */
export interface RequestOptions {
  /** Timeout for the answer, in milliseconds, up to 2,147,483,647 (24 days). Default 5,000. */
  readonly timeoutMs?: number;
  /** Aborting it rejects the request with its reason, and aborts the handler's signal. Default: none. */
  readonly signal?: AbortSignal;
}

/** `RequestOptions` with defaults. */
export interface RequestLimits {
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
}

/** Throws `CLUSTER_OPTIONS_INVALID`, like all functions here. */
export function requestLimits(options: WithDurations<RequestOptions> | undefined): RequestLimits {
  checkOptions('a request', options, REQUEST_OPTIONS);
  const { timeoutMs: given = TIMEOUT_MS, signal } = options ?? {};
  const timeoutMs = numberOf(given, 'milliseconds');
  if (typeof timeoutMs !== 'number' || !(timeoutMs > 0 && timeoutMs <= TIMER_MAX_MS))
    throw invalid(
      `timeoutMs is ${shown(given)}; pass a number of milliseconds above 0, up to ${TIMER_MAX_MS}`,
    );
  if (signal !== undefined && !(signal instanceof AbortSignal))
    throw invalid(`signal is ${shown(signal)}; pass the signal of an AbortController, or omit it`);
  return { timeoutMs, signal };
}

export function checkOptions(call: string, options: unknown, known: readonly string[]): void {
  if (options !== undefined && !isRecord(options))
    throw invalid(`the options are ${shown(options)}; pass an object, or omit them`);
  noteUnknown(call, options, known);
}

export function checkTopic(topic: unknown): asserts topic is string {
  checkText('topic', topic, TOPIC_BYTES_MAX);
}

export function checkGroup(group: unknown): asserts group is string {
  checkText('group', group, GROUP_BYTES_MAX);
}

export function checkNodeName(name: unknown): asserts name is string {
  if (typeof name !== 'string')
    throw invalid(
      `${shown(name)} is no target; pass the name of a node. A request can also go to LEADER or keyOf(key)`,
    );
}

export function checkHandler(topic: string, handler: unknown): void {
  if (typeof handler !== 'function')
    throw invalid(`the handler of ${topic} is ${shown(handler)}; pass a function`);
}

/** Text with a lone surrogate would arrive as another text. */
function checkText(what: string, text: unknown, bytesMax: number): void {
  const isValid =
    typeof text === 'string' &&
    text !== '' &&
    // A UTF-16 unit takes at most three bytes in UTF-8.
    (text.length * 3 <= bytesMax || Buffer.byteLength(text) <= bytesMax) &&
    text.isWellFormed();
  if (!isValid) throw invalid(`a ${what} is well-formed text of 1 to ${bytesMax} bytes, not ${shown(text)}`);
}

export function invalid(problem: string): ClusterError {
  return new ClusterError('CLUSTER_OPTIONS_INVALID', problem);
}

/** The start of a value, for error messages. */
export function shown(value: unknown): string {
  try {
    if (isTemporal(value)) return String(value);
    const [line = ''] = inspect(value, { depth: -1, customInspect: false }).split('\n', 1);
    return line.length > 80 ? `${line.slice(0, 80)}…` : line;
  } catch {
    // A getter of the value threw.
    return `this ${typeof value}`;
  }
}
