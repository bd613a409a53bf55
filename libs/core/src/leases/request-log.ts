/**
 * Logs failures of requests for one object. Each kind of request has its own failure state, which only a
 * success of the same kind ends: a server may permanently allow reads and reject writes. There is a log line
 * when a failure begins, when its cause changes, and when it ends. A failure that comes and goes, as with one
 * broken server among several, ends after a minute without errors.
 */
import type { Logger } from '@nestjs/common';
import { codeOf, isObject, messageOf } from '../support/unknown-value.js';
import { NODE_RUNTIME, type Runtime } from '../support/runtime.js';

/** Consequence of a failed watch: the object is only polled. */
export const POLLED_ONLY = 'so changes are noticed late';
/** Maximum number of causes that are logged until the failure ends. */
const CAUSES_MAX = 20;
/** A failure that begins again within this time, in milliseconds, is one that comes and goes. */
const STEADY_MS = 60_000;

interface Failure {
  readonly causes: Set<string>;
  /** Monotonic time of the last error, in milliseconds. */
  lastAt: number;
  hasEnded: boolean;
  comesAndGoes: boolean;
}

export class RequestLog<Kind extends string> {
  private readonly failures = new Map<Kind, Failure>();

  constructor(
    private readonly logger: Logger,
    /** The object of the requests, such as `Lease shop/demo`. */
    private readonly subject: string,
    /** Text for each kind of request, such as `be read`. */
    private readonly actions: Readonly<Record<Kind, string>>,
    private readonly runtime: Runtime = NODE_RUNTIME,
  ) {}

  failed(kind: Kind, error: unknown, so = 'which is retried'): void {
    const { causes } = this.failureOf(kind);
    const cause = causeOf(error);
    if (causes.has(cause) || causes.size >= CAUSES_MAX) return;
    causes.add(cause);
    this.logger.warn(`${this.subject} cannot ${this.actions[kind]}, ${so}: ${messageOf(error)}`);
  }

  succeeded(kind: Kind): void {
    const failure = this.failures.get(kind);
    if (failure === undefined || failure.hasEnded) return;
    if (failure.comesAndGoes && this.runtime.mono() - failure.lastAt < STEADY_MS) return;
    failure.hasEnded = true;
    this.logger.log(`${this.subject} can ${this.actions[kind]} again`);
  }

  /** The current failure, or a new one. */
  private failureOf(kind: Kind): Failure {
    const lastAt = this.runtime.mono();
    const last = this.failures.get(kind);
    if (last !== undefined && !last.hasEnded) {
      last.lastAt = lastAt;
      return last;
    }
    const comesAndGoes = last !== undefined && lastAt - last.lastAt < STEADY_MS;
    const failure = { causes: new Set<string>(), lastAt, hasEnded: false, comesAndGoes };
    this.failures.set(kind, failure);
    return failure;
  }
}

/** The status of an HTTP response, the code of the error, or its message. */
function causeOf(error: unknown): string {
  return isObject(error) && 'status' in error ? String(error.status) : (codeOf(error) ?? messageOf(error));
}
