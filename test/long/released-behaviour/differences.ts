/** Each test of a release that fails with this build. Any other failure breaks a program that worked, and must be mended. */
export type Difference = {
  readonly releases: readonly string[];
  /** Each matches the path and the name of a test. */
  readonly tests: readonly RegExp[];
} & (
  | {
      /** The test expects a wrong result. These words of an upgrade page tell users of the correction. */ readonly corrected: string;
    }
  | { /** What the test uses that is no public API. */ readonly internal: string }
);

export const DIFFERENCES: readonly Difference[] = [
  {
    releases: ['0.7.0'],
    tests: [/docs.reference.virtual: /],
    internal: 'It runs the script of the site on the compiled release, and only its sources are here.',
  },
  {
    releases: ['0.7.0'],
    tests: [
      /asked-waits.virtual: a negative delay is refused/,
      /from-bull.virtual: a nested instance is refused/,
    ],
    corrected: 'It now takes a negative `delay`, and instances as `data`.',
  },
  {
    // An index that took the batches of 0.6.0 refused the larger ones, and its handler stalled.
    releases: ['0.7.0'],
    tests: [/concurrency-keys.virtual: .*with 10 bytes of data are written in batches of 1024/],
    corrected: 'It gets at most 257 writes at once, unless it sets `takesLargeBatches`.',
  },
  {
    releases: ['0.7.0'],
    tests: [/large-data.virtual: sends few large rows in one request/],
    internal: 'It expects exactly 64 large rows in one reply of the engine, which may exceed 10 MB.',
  },
  {
    // A time that had just passed failed the run, although the same time as a Date postponed it.
    releases: ['0.6.0'],
    tests: [/postponed-runs.virtual: a PostponeError refuses -1/],
    corrected: '`PostponeError` takes a negative duration as it takes a `Date` in the past.',
  },
  {
    // The same guess took a restart of the workers for such a deploy, and dropped their ticks.
    releases: ['0.3.0'],
    tests: [/job-deploys: .*had it disabled, by their (pod names|commands)/],
    corrected: 'Only the base name tells workers from other nodes now',
  },
  {
    // The lock went to the next holder while the first one still worked. The specs of 0.3.0 expect the wait.
    releases: ['0.2.0'],
    tests: [/coordination: .*a lock of a node that stops is free at once/],
    corrected: 'Release it when the shutdown begins, or it waits half of `shutdownTimeoutMs`.',
  },
  {
    releases: ['0.2.0'],
    tests: [/rate-limiter: .*reads and writes format 1/],
    internal: 'It compares all fields of a stored entry, to which 0.3.0 has added two.',
  },
  {
    // Sessions filled the store of each node, until it refused logins. Since 0.3.0, only the engine holds them.
    releases: ['0.2.0'],
    tests: [
      /cluster-sessions: (keeps format 1|takes the lifetime from the cookie|leaves room for other writes)/,
    ],
    corrected: 'On PostgreSQL and Redis, use `all()` and `length()` of `ClusterSessions`.',
  },
  {
    releases: ['0.2.0'],
    tests: [/management.input: .*has its limits in the document/],
    corrected: 'The document now describes `all` of `DELETE /cluster/keys` as a boolean.',
  },
  {
    releases: ['0.2.0'],
    tests: [
      /management.input: .*responds with 405 to documented paths/,
      /management.rest: .*has a valid document/,
    ],
    internal: 'They go through all routes, and do not know the two that 0.3.0 has added.',
  },
  {
    releases: ['0.3.0', '0.4.0'],
    tests: [/management.rest: .*has a valid document/],
    internal: 'It lists all routes, and does not know the two that 0.5.0 has added.',
  },
  {
    releases: ['0.2.0', '0.3.0', '0.4.0'],
    tests: [/contains every decorator for events/, /options: lists every option with a variable/],
    internal: "They look for today's names in the old manual.",
  },
  {
    releases: ['0.5.0', '0.6.0'],
    tests: [/options: lists every option with a variable/],
    internal: "It looks for today's options in the old manual.",
  },
  {
    releases: ['0.5.0'],
    tests: [/job-rules.virtual: .*all runs of a crashed node are repeated together/],
    internal: 'Its mutant replaces a method of the quarantine, which has another name now.',
  },
  {
    releases: ['0.5.0', '0.6.0'],
    tests: [
      /schedule-transactions.virtual: .*fail if no call stands back/,
      /schedule-switch.virtual: .*fails if a node leaves the entries where they are/,
    ],
    internal: 'Their mutants name a private field and a private method, which have other names now.',
  },
];
