/** Asks the option `retry` what follows a failed run. A function that fails must not cost a tick its attempts. */
import { inspect } from 'node:util';
import { Once } from '../../support/once.js';
import { isBareNumber, namesMonths, numberOf } from '../../support/typed-value.js';
import { shorten } from '../../support/printable.js';
import { messageOf } from '../../support/unknown-value.js';
import { TextLogger } from '../../telemetry/text-logger.js';
import { SPAN_MAX_MS } from '../declaring/option-values.js';
import type { ClusterTick } from '../declaring/tick-and-events.js';
import type { JobMethod } from './job-parts.js';

export class RetryChoice {
  private readonly warnings = new Once<'bull' | 'failure'>();

  constructor(private readonly method: Pick<JobMethod, 'retry' | 'label'>) {}

  /** Returns the delay in milliseconds, false to give up, or undefined for the backoff. Never throws. */
  chooseDelay(error: unknown, tick: ClusterTick | undefined): number | false | undefined {
    const { retry, label } = this.method;
    if (typeof retry !== 'function' || tick === undefined) return retry === false ? false : undefined;
    try {
      const chosen = retry(error, tick);
      if (chosen === -1 && this.warnings.isFirst('bull'))
        new TextLogger('ClusterCrons').warn(
          `retry of ${label} returned -1, which repeats the run at once, unlike in Bull. To give up, return false`,
        );
      return readDelay(chosen);
    } catch (thrown) {
      if (this.warnings.isFirst('failure'))
        new TextLogger('ClusterCrons').error(
          `retry of ${label} failed, so the backoff applies: ${messageOf(thrown)}. Let it return milliseconds, a text such as 30s, false or undefined`,
        );
      return undefined;
    }
  }
}

function readDelay(chosen: unknown): number | false | undefined {
  if (chosen === undefined || chosen === false) return chosen;
  if (chosen instanceof Promise) {
    chosen.catch(() => undefined);
    throw new TypeError('it returned a promise');
  }
  if (isBareNumber(chosen)) throw new TypeError(`it returned the text ${inspect(chosen)} without a unit`);
  const ms = namesMonths(chosen) ? NaN : (numberOf(chosen, 'milliseconds') ?? NaN);
  if (ms <= SPAN_MAX_MS) return Math.max(0, Math.ceil(ms));
  throw new TypeError(
    `it returned ${shorten(inspect(chosen))}, which is ${ms > SPAN_MAX_MS ? 'over ten years' : 'no delay'}`,
  );
}
