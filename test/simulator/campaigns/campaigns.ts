import { scaleCampaign } from '../../support/campaign-size.js';

/** Runs under random faults that must keep every promise. `npm test` runs the first seed of each, and the long tests run all. */
export interface Campaign {
  readonly title: string;
  /** Those of `npm run sim`. */
  readonly options: string;
  readonly seeds: number;
}

export const FAULT_CAMPAIGNS: readonly Campaign[] = [
  { title: 'membership and leadership under all faults', options: '--minutes 3', seeds: 200 },
  { title: 'processes swap addresses', options: '--minutes 3 --scenarios changedAddresses', seeds: 30 },
  { title: 'all nodes start at once', options: '--minutes 3 --scenarios simultaneousStart', seeds: 15 },
  {
    title: 'M4: refusals arrive after a restart',
    options: '--minutes 2 --scenarios lateRefusals',
    seeds: 30,
  },
  {
    title:
      'L1, L5: a raised quorum falls after the loss of additional nodes, and a partition never has two quorums',
    options:
      '--size 3 --nodes 5 --minutes 4 --scenarios changingSides,additionalNodesCrash,additionalNodesLeave',
    seeds: 40,
  },
  {
    title: 'L1, L5: an additional node crashes, and nodes return under new names',
    options: '--minutes 4 --scenarios additionalNodeCrashes,renamed',
    seeds: 30,
  },
  {
    title: 'L1, L5: quick restarts with one node more than the size',
    options: '--size 3 --nodes 4 --minutes 3 --scenarios quickRestarts',
    seeds: 20,
  },
  {
    title:
      'L6, L4, T3: successive shutdowns of leaders, leases of different length, and a refutation during a pause',
    options: '--minutes 4 --scenarios rollingLeaders,longerLease,missedRefutation',
    seeds: 60,
  },
  { title: 'the store under all faults', options: '--store --minutes 2', seeds: 60 },
  { title: 'the store under combined faults', options: '--store --strict --minutes 3', seeds: 20 },
  { title: 'R1, R2, R4: the store with disks', options: '--store --disk --strict --minutes 2', seeds: 40 },
  {
    title: 'the store with restarts during a cut',
    options: '--store --minutes 2 --scenarios restartDuringCut',
    seeds: 40,
  },
  {
    title: 'B6: ephemeral entries are visible exactly while their node is up',
    options: '--ephemeral --minutes 2',
    seeds: 8,
  },
  {
    title: 'B6: ephemeral entries arrive within a second if each node is linked to only two others',
    options: '--ephemeral --minutes 2 --scenarios ring',
    seeds: 8,
  },
  {
    title: 'K1, X1, X2: registers are linearizable, and locks have one holder',
    options: '--registers --minutes 2',
    seeds: 30,
  },
  {
    title: 'L1, L3, L21: elections are opened, closed and moved under all faults',
    options: '--registers --owners --minutes 2',
    seeds: 20,
  },
  {
    title: 'L21: a majority loses the registers while the owners are cut off',
    options: '--registers --owners --minutes 2 --scenarios lostOwners',
    seeds: 10,
  },
  {
    title: 'L1, L21: a merge puts older registers back while the owners are cut off',
    options: '--registers --owners --nodes 3 --minutes 2 --scenarios returningOwner',
    seeds: 10,
  },
  {
    title: 'K9, X1: a leader holds the changes of bursts of lock calls back, and fails meanwhile',
    options: '--registers --nodes 3 --minutes 1 --scenarios lockBursts',
    seeds: 12,
  },
  {
    title: 'B1 to B3, B9: messages keep their order and follow writes, and requests run at most once',
    options: '--bus --minutes 2',
    seeds: 30,
  },
  {
    title: 'S16: one wrong clock changes no expiry',
    options: '--store --minutes 2 --scenarios wrongClock',
    seeds: 20,
  },
  {
    title: 'leadership, registers, jobs and schedules with a list of voters',
    options: '--registers --listed --minutes 2',
    seeds: 30,
  },
  { title: 'the store with a list of voters', options: '--store --listed --minutes 2', seeds: 30 },
  {
    title: 'the store with a list of voters under combined faults',
    options: '--store --listed --strict --minutes 2',
    seeds: 20,
  },
  {
    title: 'X7, C9: locks age across leaders, and only one side of a cut starts ticks',
    options: '--deploys --disk --minutes 1 --scenarios lockAges,pairCut',
    seeds: 32,
  },
  {
    title: 'C9: a node that gets the lease behind a cut starts no tick',
    options: '--deploys --minutes 1 --scenarios leaseBehindCut',
    seeds: 20,
  },
  {
    title: 'V9, V10: slow shutdowns, and starts beside a cluster that is out of reach',
    options:
      '--deploys --minutes 1 --scenarios slowShutdown,policyRefuses,otherSecret,unlistedBesideLease,cutAfterFirstContact',
    seeds: 42,
  },
  {
    title: 'V10, V11: old and damaged disks start first, and nodes recover by mistake',
    options:
      '--deploys --disk --minutes 1 --scenarios oldDisksStartFirst,damagedDisksStartFirst,wrongRecovery',
    seeds: 40,
  },
  {
    title: 'V8: processes on a single host recover by themselves, but not beside paused ones',
    options: '--deploys --minutes 1 --scenarios processesKilled,processesPaused',
    seeds: 30,
  },
  {
    title: 'G1 to G12 and L1: nodes that talk only to an engine',
    options: '--engine --minutes 2',
    seeds: 60,
  },
];

/** They take about as long as all others, so they have a long spec of their own. */
export const DEPLOY_CAMPAIGNS: readonly Campaign[] = [
  { title: 'V1 to V8: deploys and scaling lose nothing in silence', options: '--deploys', seeds: 140 },
  {
    title: 'R1 to R5: deploys and stops of all nodes with disks',
    options: '--deploys --disk --minutes 2',
    seeds: 80,
  },
  {
    title: 'V1, V7: the list of voters changes under faults',
    options: '--deploys --scenarios turmoil',
    seeds: 140,
  },
];

export const CAMPAIGNS: readonly Campaign[] = [...FAULT_CAMPAIGNS, ...DEPLOY_CAMPAIGNS];

/** The arguments for the seeds of a long campaign. */
export function chooseSeeds(seeds: number): string[] {
  return ['--from', process.env['CAMPAIGN_SEED'] ?? '1', '--seeds', String(scaleCampaign(seeds))];
}
