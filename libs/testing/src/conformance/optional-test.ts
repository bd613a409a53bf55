/** Tests that find out while they run that they do not apply: what a rig can do is only known once it was created. */
import { isRecord } from '@nest-cluster/core/internal';
import { runner } from './suite.js';

/** Returns the reason if the test does not apply. */
export type OptionalTest = () => Promise<NotApplicable | void>;

export interface NotApplicable {
  readonly doesNotApply: string;
}

/** Call it within `describe`. Returns a function that defines a test, which the runner reports as skipped if it does not apply. */
export function optionalTests(timeoutMs: number): (what: string, body: OptionalTest) => void {
  const { it, afterAll } = runner();
  const skipped = new Map<object, string>();
  // Jest sets the status at the end of a test, and reads it at the end of the file.
  afterAll?.(() => skipped.forEach((name, test) => Object.assign(test, { name, status: 'skip' })));
  return (what, body) =>
    it(
      what,
      // With a named parameter, Jest would wait for a callback.
      async (...given: readonly unknown[]) => {
        const result = await body();
        if (result === undefined) return;
        const note = `does not apply: ${result.doesNotApply}`;
        const ofJest = runningInJest();
        const skipOfVitest: unknown = Reflect.get(Object(given[0]), 'skip');
        if (ofJest !== undefined) skipped.set(ofJest, `${what} (${note})`);
        else if (typeof skipOfVitest === 'function') Reflect.apply(skipOfVitest, given[0], [note]);
        else process.emitWarning(`this runner cannot skip the test "${what}" (${note})`);
      },
      timeoutMs,
    );
}

/** Jest has no call that skips a running test, so this takes its record of the test. */
function runningInJest(): object | undefined {
  const symbols = Object.getOwnPropertySymbols(globalThis);
  const key = symbols.find(({ description }) => description === 'JEST_STATE_SYMBOL');
  const state: unknown = key && Reflect.get(globalThis, key);
  const test = isRecord(state) ? state['currentlyRunningTest'] : undefined;
  return isRecord(test) ? test : undefined;
}
