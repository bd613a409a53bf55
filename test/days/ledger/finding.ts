/** What a rule finds, and all that can excuse it. An excuse needs a sentence of the page on guarantees, and a test looks for it. */

export const EXCUSES = {
  paused: 'The ticks during a pause are dropped.',
  disabled:
    'A job that is disabled on all nodes runs no tick, and reports those ticks when you enable it again.',
  newJob:
    'A renamed method without a `name` is a new job, unless the cluster has recorded it beside the old one.',
  blockedLeader: 'Code that a paused leader had begun may continue later.',
  blockedHolder: 'Code that a paused holder had begun may continue later.',
  startInPartition:
    'If it reaches only the smaller side of a partition, it gets the rest when the partition ends.',
  lastWrites:
    'While the network or the storage stalls, a node keeps trying to save them, and ends within 30 s.',
  cancelledRun:
    'If a run ignores its signal after an interruption, or for a second after its timeout, the next run may overlap with it.',
  otherDisks: 'Writes reject on all nodes, and the nodes with those disks raise the warning.',
  deafLeader: 'A node that cannot receive messages is not `green`.',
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
