/** An example of the released manual that no longer compiles or runs as it is printed. */
export interface Difference {
  /** The beginning of the line that the test reports: the file, and then the name of its test or the compiler's message. */
  readonly example: string;
  /** Words from its step under "Upgrade steps" in CHANGELOG.md. */
  readonly step: string;
}

/** Such as `{ example: 'test/docs/leadership.spec.ts: starts the poller', step: 'You poll in a leader-only method' }`. */
export const DIFFERENCES: readonly Difference[] = [];
