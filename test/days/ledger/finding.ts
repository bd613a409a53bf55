/** What a rule finds, and all that can excuse it. An excuse needs a sentence of the page on guarantees, and a test looks for it. */

export const EXCUSES = {
  paused: 'The ticks during `pause()` are dropped.',
  newJob:
    'A renamed method without a `name` is a new job, unless the cluster has recorded both versions during a rolling update.',
  blockedLeader: 'Code that a paused leader had begun may continue later.',
  blockedHolder: 'Code that a paused holder had begun may continue later.',
  startInPartition:
    'If it reaches only the smaller side of a partition, it gets the rest when the partition ends.',
  lastWrites:
    'While the network or the storage stalls, a node keeps trying to save them, and ends within 30 s.',
  ignoredSignal:
    'If a run ignores its signal after an interruption, or for a second after its timeout, the next run may overlap with it.',
  lostWrites: 'Entries and the records of jobs are [as durable as the engine makes them]',
  lostVoters: 'If most nodes of a mesh lose their data at once, the last writes may be lost',
} as const;

export type Excuse = keyof typeof EXCUSES;

export interface Finding {
  /** The same words for each fault of a kind. */
  readonly fault: string;
  readonly evidence: object;
  readonly excuse?: Excuse | undefined;
}

export type Findings = Iterable<Finding>;
