/** Each test of a release that fails with this build. Any other failure breaks a program that worked, and must be mended. */
export type Difference = {
  readonly releases: readonly string[];
  /** Each matches the path and the name of a test. */
  readonly tests: readonly RegExp[];
} & (
  | {
      /** The test expects a wrong result. These words of `docs/upgrading.md` tell users of the correction. */ readonly corrected: string;
    }
  | { /** What the test uses that is no public API. */ readonly internal: string }
);

export const DIFFERENCES: readonly Difference[] = [];
