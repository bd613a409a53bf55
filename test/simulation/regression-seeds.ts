/**
 * Seeds that once failed, with the broken promise. A seed produces a different run after the scenarios change.
 * Named scenarios keep it close to the original failure.
 */
export interface RegressionSeed {
  readonly seed: number;
  readonly scenarios?: readonly string[];
  /** Virtual minutes. Default: 2 with a store, 10 without. */
  readonly minutes?: number;
  /** Number of nodes. Default: chosen by the seed. */
  readonly nodes?: number;
  /** Also use scenarios that combine faults, and strict checkers. */
  readonly isStrict?: boolean;
  readonly was: string;
}

/** Seeds with a store on every node. */
export const STORE_REGRESSION_SEEDS: readonly RegressionSeed[] = [
  {
    seed: 4,
    was: 'S2: a resolved value contained an expired sibling on most nodes',
  },
  { seed: 3, was: 'S6: a delete without effect repeated the report of a conflict' },
  { seed: 612, was: 'S6: a copy repeated the report of a resolved value' },
  { seed: 13, was: 'S4: nodes waited a day for a removed node whose link closed late' },
  { seed: 14, was: 'throws: a joining node repeated the same request forever' },
  { seed: 14, scenarios: ['longCut'], was: 'S7: a copy waited for entries that the peer had dropped' },
  {
    seed: 29,
    scenarios: ['forgottenVotes'],
    was: 'S4: nodes remembered entries forever if they expired before all replicas had them',
  },
  { seed: 43, scenarios: ['automaticMerge', 'manualRecovery'], was: 'P3: one partition was reported as two' },
  { seed: 54, scenarios: ['automaticMerge', 'manualRecovery'], was: 'P3: the same with four nodes' },
  { seed: 1_000, was: 'P3: the end of a merge was not reported after a failed transfer' },
  { seed: 2_070, was: 'S2: changes from an interrupted copy were not reported' },
  { seed: 1_067, was: 'P3: the same with lost frames' },
  { seed: 32, minutes: 3, was: 'S4: a clear did not delete writes of a node whose clock was far ahead' },
  {
    seed: 1_067,
    minutes: 3,
    was: 'S2: a forgotten store returned through another node',
  },
  { seed: 331, minutes: 3, was: 'S4: an outdated clock message reset the known counters' },
  { seed: 389, minutes: 3, was: 'S4: a delete from a copy was lost' },
  {
    seed: 1_650,
    was: 'S2: a write of an evicted node counted as a successor of writes that it had not seen',
  },
  { seed: 34, was: 'S2: a failed transfer was repeated only after new writes of the peer' },
  { seed: 63, was: 'S2: nodes that had forgotten each other all dropped their stores' },
  { seed: 1_079, was: 'S2: two isolated nodes considered writes lost that other nodes had' },
  { seed: 1_151, minutes: 3, was: 'S3: a node that had forgotten all others made them drop their stores' },
  {
    seed: 142,
    was: 'S6: a full copy repeated the report of a value because a sibling had expired',
  },
  { seed: 1_110, was: 'S6: a full copy did not report a change of several siblings' },
  { seed: 3_062, was: 'S4: nodes waited for an ended process whose link opened late' },
  {
    seed: 3_135,
    was: 'S2: an expired write hid a concurrent one on some nodes',
  },
  { seed: 455, was: 'S3: a copy was made of two stores that had forgotten each other' },
  {
    seed: 119,
    minutes: 3,
    scenarios: ['restartDuringCut'],
    was: 'S3: a joining node forwarded received writes',
  },
  { seed: 27, was: 'S3: a copy of a copy lost the context of its writes' },
  { seed: 435, was: 'S2: nodes waited forever for the peers that a copy had listed' },
  { seed: 4_019, was: 'S7: a copy continued from a node that had dropped its store' },
  {
    seed: 4_096,
    was: 'S2, S4: a delete hid the write of a returning node, except on nodes that had forgotten the delete',
  },
  {
    seed: 4_146,
    was: 'S3: a node that had dropped its store treated successive writes as concurrent',
  },
  { seed: 5_162, was: 'S2: the last sibling counted as deleted after its expiry' },
  {
    seed: 80_363,
    isStrict: true,
    was: 'S7: a joining node waited for a silent peer, and became ready without the writes of that time',
  },
  {
    seed: 211_134,
    isStrict: true,
    was: 'P4: all nodes replaced their stores after a start with incomplete copies, and waited for each other',
  },
  {
    seed: 9_008,
    isStrict: true,
    was: 'S2: a later leader completed an old choice whose kept side had restarted, and all nodes rejected writes',
  },
  {
    seed: 9_107,
    isStrict: true,
    was: 'L3: two voters restarted one after the other with clocks set back, and a token was given out twice',
  },
  {
    seed: 200_047,
    isStrict: true,
    was: 'P4: a joining node learned of a choice before it knew the sides, and merged them',
  },
  {
    seed: 6_002_408,
    minutes: 3,
    isStrict: true,
    was: 'S2: the checker missed a loss of frames that lasted 0.3 s',
  },
  {
    seed: 9_110_038,
    minutes: 3,
    isStrict: true,
    was: 'S7: the checker expected a node to know of a source that had become ready behind a cut',
  },
  {
    seed: 9_112_886,
    minutes: 3,
    isStrict: true,
    was: 'P4: a restarted node chose a side without a clock that had arrived before its sender was up',
  },
  {
    seed: 9_130_254,
    minutes: 3,
    isStrict: true,
    was: 'L6: after a clock jump, the next term did not release its lease although all work had ended',
  },
  {
    seed: 9_350_179,
    minutes: 3,
    nodes: 9,
    isStrict: true,
    was: 'P4: a partition ended although it listed a node whose link had opened before it was up',
  },
  {
    seed: 9_590_744,
    minutes: 3,
    nodes: 9,
    isStrict: true,
    was: 'M4: a connection that was refused before a restart marked the new process down',
  },
];

export const REGRESSION_SEEDS: readonly RegressionSeed[] = [
  {
    seed: 9,
    was: 'convergence: after a partition, both sides closed each new link and dialled again, forever',
  },
  { seed: 9, scenarios: ['split', 'repeatedSplits'], was: 'the same after other partitions' },
  { seed: 51, scenarios: ['lostHost'], was: 'L6: a failover waited for the vote of the lost leader' },
  { seed: 51, scenarios: ['crashLeader'], was: 'L6: the same after a crash' },
  {
    seed: 30,
    scenarios: ['handover'],
    was: 'L6: new candidates started with a ballot that all voters rejected',
  },
  {
    seed: 267,
    scenarios: ['quickRestarts'],
    was: 'throws: the second and the third process with the same name came up together',
  },
  { seed: 193, scenarios: ['quickRestarts', 'rollingRestart'], was: 'throws: the same' },
];

/** Seeds with registers on every node. */
export const REGISTER_REGRESSION_SEEDS: readonly RegressionSeed[] = [
  { seed: 702_115, was: 'L6: no node led after three leaders had been asked to step down' },
  { seed: 800_453, was: 'K1: a follower whose connection was full got no answers' },
  { seed: 804_809, was: 'L4: a late message let the last leader ask for votes while its work still ran' },
  { seed: 4_000_376, was: 'L6: the simulated application began leader work during its shutdown' },
  { seed: 6_000_098, was: 'L4: after a clock jump, a failed attempt released the lease of running work' },
];
