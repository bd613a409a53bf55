/** Mutants of the rules C10 to C19. Each replaces one method, and its scenario must then find a violation. */
import type { PlacementView } from '@nest-cluster/protocol';
import {
  createJob,
  type CronRecord,
  type JobConfig,
  type JobRegister,
  type RunEnd,
} from '@nest-cluster/protocol';
import { ClusterCron, type Lock } from '@nest-cluster/core';
import { listPrototypes } from '../../support/prototypes.js';
import { JobStage } from './jobs.fixture.js';
import type { SCENARIOS } from './scenarios.fixture.js';

export interface JobMutant {
  readonly fault: string;
  readonly scenario: keyof typeof SCENARIOS;
  /** Default: the engine. */
  readonly backend?: 'mesh';
  /** `jest.restoreAllMocks()` takes it back. */
  readonly apply: (prototypes: ReadonlyMap<string, object>) => void;
}

type Method = (this: object, ...args: unknown[]) => unknown;
interface Call {
  readonly self: object;
  readonly args: readonly unknown[];
  original(...args: unknown[]): unknown;
}

export async function findPrototypes(): Promise<ReadonlyMap<string, object>> {
  const stage = new JobStage({ backend: 'engine' });
  stage.nodes = ['shop@a'];
  await stage.start(() => [[ClusterCron('0 0 29 2 *')]]);
  const prototypes = listPrototypes(stage.leader, createJob({} as JobConfig));
  await stage.cluster.close();
  return prototypes;
}

function replace(type: string, name: string, mutated: (call: Call) => unknown): JobMutant['apply'] {
  return (prototypes) => {
    const methods = prototypes.get(type) as Record<string, Method>;
    const method = methods[name];
    jest.spyOn(methods, name).mockImplementation(function (this: object, ...args) {
      return mutated({ self: this, args, original: (...given) => method?.apply(this, given) });
    });
  };
}

/** Placement chooses no heir if it knows of no handover, and of no run that is under way. */
const ignoreHandovers = replace('JobPlacement', 'viewOf', ({ args, original }) => {
  const view = original(...args) as PlacementView;
  return { ...view, handover: undefined, offers: view.offers.map((offer) => ({ ...offer, hasRuns: false })) };
});

/** The decorator then learns neither of a wait nor of a loss. */
const hideClaims = replace('ClusterLocks', 'run', ({ args: [key, work, options], original }) =>
  original(key, ({ signal }: Lock) => (work as (lock: object) => unknown)({ signal }), options),
);

export const JOB_RULE_MUTANTS: readonly JobMutant[] = [
  {
    fault: 'a run is repeated while its node may be blocked',
    scenario: 'a block of a minute',
    apply: replace('RunOwners', 'mayBeBlocked', () => false),
  },
  {
    fault: 'the wait for a blocked node has no limit',
    scenario: 'a block without an end',
    apply: replace('RunOwners', 'mayWork', ({ self, args, original }) => {
      (Reflect.get(self, 'missing') as Map<string, unknown>).clear();
      return original(...args);
    }),
  },
  {
    fault: 'each new runner begins the wait for a blocked node again',
    scenario: 'a block that outlasts two runners',
    apply: replace('RunOwners', 'shareWaits', () => undefined),
  },
  {
    fault: 'a late success is ignored',
    scenario: 'a late success',
    apply: replace('Job', 'recordResult', ({ args, original }) => {
      const [end, register] = args as [RunEnd, JobRegister | undefined];
      const isLate = register?.record.run?.owner !== end.run.owner;
      return original(isLate ? { ...end, result: 'interrupted' } : end, register);
    }),
  },
  {
    fault: 'an attempt goes on after a late success',
    scenario: 'a late success',
    apply: replace('Job', 'abortIfObsolete', ({ args: [state] }) => state),
  },
  {
    fault: 'a job does not use the record of its former name',
    scenario: 'a rename with formerNames',
    apply: replace('RecordCache', 'findKey', ({ args: [key] }) => key),
  },
  {
    fault: 'both versions of a renamed job run',
    scenario: 'a rename without formerNames',
    apply: replace('JobPlacement', 'findPredecessor', () => undefined),
  },
  {
    fault: 'jobs that look alike count as one without a deploy',
    scenario: 'two jobs that look alike',
    apply: replace('JobPlacement', 'findPredecessor', ({ args: [key] }) =>
      key === 'cron:shop@a' ? undefined : 'cron:shop@a',
    ),
  },
  {
    fault: 'a renamed job repeats the ticks of its old name',
    scenario: 'a rename of a class and its rollback',
    apply: replace('JobUpkeep', 'endWait', ({ args: [key, , timing], original }) =>
      original(key, undefined, timing),
    ),
  },
  {
    fault: 'no node confirms a rename, so its rollback repeats ticks',
    scenario: 'a rename of a class and its rollback',
    apply: replace('JobUpkeep', 'judgeRename', () => undefined),
  },
  {
    fault: 'a job that waits for a possible rename owes no tick',
    scenario: 'a new job that only looks like a rename',
    apply: replace('JobUpkeep', 'beginWait', () => undefined),
  },
  {
    fault: 'all runs of a crashed node are repeated together',
    scenario: 'a schedule that crashes its nodes',
    apply: replace('Quarantine', 'enter', () => true),
  },
  {
    fault: 'a late lease uses an attempt',
    scenario: 'a pause of the process during several runs',
    apply: replace('Job', 'step', ({ args: [input, now], original }) =>
      original(
        (input as RunEnd).result === 'moved' ? { ...(input as RunEnd), result: 'interrupted' } : input,
        now,
      ),
    ),
  },
  {
    fault: 'no block of the event loop is noticed',
    scenario: 'a pause of the process during several runs',
    apply: replace('LoopWatch', 'beginRun', () => undefined),
  },
  {
    fault: 'a lost lock does not reach its run',
    scenario: 'runs that outlast their lock',
    apply: hideClaims,
  },
  {
    fault: 'a run trusts its copy of the record after a wait for its lock',
    scenario: 'a cancellation by the holder of the lock',
    apply: hideClaims,
  },
  {
    fault: 'a refusal by a rate limit costs an attempt',
    scenario: 'a backlog under a rate limit',
    apply: replace('Job', 'step', ({ args: [input, now], original }) =>
      original(
        (input as RunEnd).result === 'postponed' ? { ...(input as RunEnd), result: 'failed' } : input,
        now,
      ),
    ),
  },
  {
    fault: 'a retry stays on the node on which it has failed',
    scenario: 'a replica on which each run fails',
    apply: replace('CronJob', 'measureDelay', () => 0),
  },
  {
    fault: 'the wait for a slot makes a tick late',
    scenario: 'schedules that wait for a slot',
    apply: replace('Job', 'decideNext', ({ self, args, original }) => {
      Reflect.set(self, 'waitedSince', undefined);
      return original(...args);
    }),
  },
  {
    fault: 'repetitions ignore the threshold',
    scenario: 'repetitions with a threshold',
    apply: replace('CronJob', 'planOf', ({ args, original }) => {
      const plan = original(...args) as object | undefined;
      return plan && { ...plan, lateMs: undefined };
    }),
  },
  {
    fault: 'no node notes that a job is disabled everywhere',
    scenario: 'a job that is disabled for an hour',
    apply: replace('JobUpkeep', 'updateKinds', () => undefined),
  },
  {
    fault: 'workers that have a job disabled are taken for nodes that never run it',
    scenario: 'a job of workers that is disabled for an hour',
    apply: replace('JobUpkeep', 'updateKinds', ({ args, original }) => {
      const next = original(...args) as CronRecord | undefined;
      return next?.kinds?.length === 0 ? undefined : next;
    }),
  },
  {
    fault: 'a job counts as disabled while its workers are down',
    scenario: 'workers that are down for an hour',
    apply: replace('JobUpkeep', 'updateKinds', ({ args: [key, record], original }) => {
      const next = original(key, { ...(record as CronRecord), kinds: [] }) as CronRecord | undefined;
      return next?.disabledAt === undefined ? undefined : next;
    }),
  },
  {
    fault: 'a tick behind a run does not count as waiting',
    scenario: 'a run that hangs',
    apply: replace('JobStatus', 'sinceDue', () => null),
  },
  {
    fault: 'the oldest node follows a leader whose run outlasts its shutdown',
    scenario: 'a deploy beside a run on the leader',
    apply: replace('ObservedLease', 'reviewHolder', () => undefined),
  },
  {
    fault: 'a hash chooses the worker that takes over a run',
    scenario: 'a deploy beside a run on a worker',
    apply: ignoreHandovers,
  },
  {
    fault: 'all nodes race for a run that any of them may take',
    scenario: 'a deploy beside a run on any node',
    apply: ignoreHandovers,
  },
  {
    fault: 'a hash chooses the next leader of an election that has a run',
    scenario: 'a deploy beside a run in an election',
    apply: replace('Elections', 'findHeir', () => undefined),
  },
  {
    fault: 'elections are spread without regard to their runs',
    scenario: 'a deploy beside a run in an election',
    backend: 'mesh',
    apply: (prototypes) =>
      void jest
        .spyOn(prototypes.get('NodeLeadership') as { hasJobRun: boolean }, 'hasJobRun', 'get')
        .mockReturnValue(false),
  },
];
