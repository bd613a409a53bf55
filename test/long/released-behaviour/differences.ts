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

export const DIFFERENCES: readonly Difference[] = [
  {
    // The same guess took a restart of the workers for such a deploy, and dropped their ticks.
    releases: ['ab6dca9f'],
    tests: [/job-deploys: .*had it disabled, by their (pod names|commands)/],
    corrected: 'Only the base name tells workers from other nodes now',
  },
];
