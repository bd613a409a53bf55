/** What a rule finds, and all that can excuse it. An excuse needs a sentence of the manual, and a test looks for that sentence. */

export const EXCUSES = {
  paused: ['guides/jobs.md', 'Ticks during the pause are dropped.'],
  disabled: [
    'guides/jobs.md',
    'The ticks of that time do not run, and `@OnCronMissed()` reports them when you enable the job again.',
  ],
  newJob: ['guides/jobs.md', 'A new job does not catch up on earlier ticks.'],
  blockedLeader: ['reference/guarantees.md', 'Code that a paused leader had begun may continue later.'],
  blockedHolder: ['reference/guarantees.md', 'Code that a paused holder had begun may continue later.'],
  startInPartition: [
    'reference/guarantees.md',
    'If it reaches only the smaller side of a partition, it gets the rest when the partition ends.',
  ],
  lastWrites: [
    'patterns/lifecycle.md',
    'The last writes get further seconds while the network or the storage stalls, so let your platform wait 30 s before it sends SIGKILL.',
  ],
  cancelledRun: [
    'guides/jobs.md',
    'If the method ignores its aborted signal for a second, the cluster stops waiting for it, and the next run may overlap with it.',
  ],
  otherDisks: ['reference/errors.md', 'The disk is full, fails or hangs, so this node refuses writes.'],
  lostVoters: [
    'runbooks/lost-majority.md',
    'It reports the possible loss with the warning `CLUSTER_DECISIONS_LOST`, which ends by itself after an hour',
  ],
} as const;

export type Excuse = keyof typeof EXCUSES;

export interface Finding {
  /** The same words for each fault of a kind. */
  readonly fault: string;
  readonly evidence: object;
  readonly excuse?: Excuse | undefined;
}

export type Findings = Iterable<Finding>;
