/** An example of the released manual that no longer compiles or runs as it is printed. */
export interface Difference {
  /** The beginning of the line that the test reports: the file, and then the name of its test or the compiler's message. */
  readonly example: string;
  /** Words from its step under "Upgrade steps" in CHANGELOG.md. */
  readonly step: string;
}

/** Such as `{ example: 'test/docs/leadership.spec.ts: starts the poller', step: 'You poll in a leader-only method' }`. */
export const DIFFERENCES: readonly Difference[] = [
  'test/docs/elections.spec.ts: shows a job that runs on the leader of its election',
  'test/docs/examples.virtual.spec.ts: a module with a strategy in code has a job that only the leader runs',
  'test/docs/on-an-engine.virtual.spec.ts: elections (long) shows a job that runs on the leader of its election',
].map((example) => ({ example, step: 'Each such call is now a run of its own.' }));
