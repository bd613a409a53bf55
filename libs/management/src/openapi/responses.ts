/** Schemas of all responses. */
import type {
  ClusterDiskStatus,
  ClusterNode,
  ClusterState,
  ClusterStoreStatus,
  CronResult,
  Guarantee,
  PartitionView,
} from '@nest-cluster/core';
import { JOB_STATES } from '../limits.js';
import {
  anything,
  choice,
  choiceOf,
  decimal,
  flag,
  list,
  numbersOf,
  object,
  orNull,
  text,
  whole,
  withOptional,
} from './schema.js';

const milliseconds = whole('wall clock, in milliseconds since 1970');
const state = choiceOf<ClusterState>({ green: true, yellow: true, red: true });
const size = object({ expected: whole(), current: whole() });
const names = list(text());

export const leader = object({
  node: text('name of the leader'),
  token: whole('fencing token of its term'),
  guarantee: choiceOf<Guarantee>({
    quorum: true,
    engine: true,
    'best-effort': true,
  }),
  limits: list(text('what may still happen in spite of the guarantee, as a sentence')),
});

const warnings = list(
  object({
    code: text('code, such as CLUSTER_NO_PEERS'),
    message: text('the problem and its remedy'),
    since: milliseconds,
  }),
);

export const view = object(
  {
    state,
    size,
    leader: orNull(leader),
    store: object({ ready: flag(), size: whole() }),
    warnings,
    process: orNull(
      object({
        version: text('of nest-cluster'),
        nodeVersion: text(),
        memoryBytes: whole('resident'),
        cpuPercent: whole('100 is one core'),
      }),
    ),
    applicationVersion: orNull(text('from the package.json of its application')),
    allowsHalt: flag('its option allowHalt is set'),
    traffic: object({ bytesIn: whole(), bytesOut: whole() }),
    at: milliseconds,
  },
  'the view of this node itself',
);

const nodeProperties = {
  name: text(),
  incarnation: text('identifies one run of the process'),
  address: text('host:port of its control plane'),
  status: choiceOf<ClusterNode['status']>({
    up: true,
    degraded: true,
    suspect: true,
    down: true,
    left: true,
  }),
  up: flag('false for a node that is down or has left'),
  replaced: flag('it is down, and another node has taken its place'),
  role: choiceOf<ClusterNode['role']>({ member: true, observer: true }),
  self: flag('true for the responding node'),
  leader: flag('true for the leader, as far as the responding node knows'),
  startedAt: milliseconds,
  upSince: milliseconds,
  abstaining: flag('it started less than a lease ago and does not vote yet'),
  protocol: orNull(whole('highest version of the wire protocol that it speaks')),
  sees: list(text('name of a node that it has a direct link to, according to its own view')),
  view: orNull(view),
};

const leaving = { leaving: flag('it is still up, but has begun to leave') };

export const node = withOptional(object(nodeProperties), leaving);
export const nodeDetail = withOptional(
  object({
    ...nodeProperties,
    links: list(object({ node: text(), bytesIn: whole(), bytesOut: whole() })),
  }),
  leaving,
);

export const partition = object({
  id: text(),
  state: choiceOf<PartitionView['state']>({ waiting: true, copying: true, merging: true, healed: true }),
  sides: list(names),
  detectedAt: milliseconds,
  report: orNull(
    object(
      { merged: whole(), conflicts: whole(), deletes: whole(), dropped: whole() },
      'number of keys that the end of the partition changed on the responding node; null before it',
    ),
  ),
});

export const voters = object({
  list: list(object({ name: text(), incarnation: text(), up: flag() })),
  margin: whole('number of further voters that may fail; negative without a quorum'),
  missing: list(text('name of a voter that a recovery must name')),
});

export const losses = object({
  losses: list(
    object({
      cause: choice('merged', 'votersLost', 'restarted'),
      at: milliseconds,
      conflicts: list(
        object({
          kind: choice('entry', 'lock', 'job', 'election'),
          key: text(),
          kept: anything('the value that stays'),
          dropped: anything('the value that is gone'),
        }),
      ),
    }),
  ),
});

const clusterParts = object({
  cluster: text('name of the cluster'),
  self: text('name of the responding node'),
  state,
  recovery: choiceOf<ClusterStoreStatus['recovery']>({ automatic: true, manual: true }),
  member: flag('the responding node is a member of the cluster'),
  size,
  quorum: whole('number of nodes that make a quorum'),
  engine: orNull(text('the engine that decides everything; null in a mesh, which has voters instead')),
  leader: orNull(leader),
  since: object({ state: milliseconds, leader: milliseconds }),
  nodes: list(node),
  store: object({
    ready: flag(),
    size: whole(),
    bytes: whole(),
    bytesMax: whole(),
    replicas: object({ all: whole(), inSync: whole() }),
    conflicts: whole(),
    subscriptions: whole(),
    guarantee: {
      ...orNull(
        choiceOf<NonNullable<ClusterStoreStatus['guarantee']>>({ engine: true, 'best-effort': true }),
      ),
      description:
        'best-effort if a crash or fail-over of the system that keeps the entries may lose acknowledged writes; null if the nodes keep them',
    },
    limits: list(text('what may happen to the entries in that system, as a sentence')),
  }),
  disk: orNull(
    object({
      state: choiceOf<ClusterDiskStatus['state']>({ working: true, failed: true, rewriting: true }),
      directory: text('the subdirectory of this process'),
      bytes: whole('size of the files'),
      commits: whole('synced transactions since the start'),
      commitMs: decimal('their total duration'),
      failures: whole('times that the disk stopped working'),
    }),
  ),
  partitions: list(partition),
  warnings,
});

export const cluster = withOptional(clusterParts, {
  voters,
  locksWithheldUntil: whole('no lock is granted before this time, because a lost node may still hold one'),
  joining: flag('the responding node is still joining, so its lists may be incomplete'),
});

export const command = object({
  node: text('the node that accepted the command'),
  accepted: choice('join', 'leave', 'halt', 'stepDown'),
});

export const readiness = object({ leader: flag(), token: whole() });

export const keyPage = withOptional(
  object({
    keys: names,
    cursor: orNull(text('cursor of the next page; null on the last one')),
    total: whole('number of keys with the prefix'),
  }),
  { folders: list(object({ prefix: text(), total: whole('number of its keys') })) },
);

export const entry = withOptional(
  object({
    key: text(),
    value: anything('any JSON'),
    exact: flag('false if JSON cannot represent the value, or it is truncated (marked by …)'),
  }),
  {
    ttl: whole('milliseconds until it expires; missing if it does not'),
    digest: text('with typed: identifies the value, for the parameter seen'),
  },
);

export const deletion = object({ key: text(), deleted: flag() });
export const purge = object({ deleted: whole('number of deleted keys') });

export const groups = object({
  groups: list(object({ group: text(), size: whole('number of members'), nodes: names })),
  cursor: orNull(text('cursor of the next page; null on the last one')),
  total: whole('number of groups with the prefix'),
});

export const group = object({
  group: text(),
  members: list(
    object({
      id: text('unique in the cluster'),
      node: text('name of its node'),
      metadata: anything('metadata from join, as JSON'),
    }),
  ),
  cursor: orNull(text('cursor of the next page; null on the last one')),
  total: whole('number of members'),
});

export const election = object({
  name: text(),
  leader: orNull(text('name of the leading node; null if there is none')),
  token: orNull(whole('fencing token of the leader; null if there is none')),
});

export const elections = object({
  elections: list(election),
  spread: list(
    object({
      node: orNull(text('name of a member; null stands for the elections without a leader')),
      elections: whole('number of the elections with the prefix that it leads'),
    }),
  ),
  cursor: orNull(text('cursor of the next page; null on the last one')),
  total: whole('number of elections with the prefix'),
});

export const lockRelease = object({ key: text(), released: flag() });

export const locks = withOptional(
  object({
    locks: list(
      object({
        key: text(),
        holder: text('name of the node that holds it'),
        token: whole('fencing token'),
        ageMs: whole('time since it was granted, in milliseconds'),
        waiting: orNull(whole('number of calls that wait for it; null if the leader does not answer')),
      }),
    ),
    cursor: orNull(text('cursor of the next page; null on the last one')),
    total: whole('number of held locks with the prefix'),
  }),
  {
    withheld: list(
      object(
        { key: orNull(text('null for all locks')), until: milliseconds },
        'a lock that is not granted until then, because a lost node may still hold it',
      ),
    ),
  },
);

export const history = object({
  since: whole('time from which the events are complete, in milliseconds since 1970'),
  events: list<Readonly<Record<string, unknown>>>({
    type: 'object',
    description: 'an event with further fields, as in the event stream',
    properties: { type: text(), at: milliseconds, teller: text('name of the reporting node') },
    required: ['type', 'at', 'teller'],
  }),
});

export const load = object({
  incarnation: text('incarnation of the responding node; only compare responses with the same one'),
  reading: whole('number of this reading, for the parameter after of the next call'),
  at: whole('monotonic clock of the node, in milliseconds'),
  writes: whole('writes and deletes of this node since it joined'),
  messages: whole('messages and requests of the application that this node sent or handled since it joined'),
  writeMs: orNull(
    object(
      { p50: decimal(), p99: decimal() },
      'how long the writes since the reading after waited for their acknowledgements, in milliseconds; null without a write',
    ),
  ),
  delayMs: orNull(
    decimal('longest delay of the main thread since the reading after, in milliseconds; null if unknown'),
  ),
});

export const loadHistory = object({
  stepMs: whole('time between two points'),
  points: list(
    object(
      {
        at: milliseconds,
        nodes: whole('number of nodes that have reported this step'),
        writes: decimal('per second'),
        messages: decimal('per second'),
        runs: whole('runs of jobs and schedules that ended in this step'),
        failedRuns: whole('those of them that threw or timed out'),
        p50Ms: orNull(decimal('median time until a write was acknowledged')),
        p99Ms: orNull(decimal()),
        delayMs: decimal('longest delay of the main thread'),
        cpuPercent: whole('100 is one core'),
        memoryBytes: whole('resident'),
      },
      'rates and runs are added up over the nodes; the other values are those of the worst node',
    ),
  ),
});

const runEnd = {
  scheduledAt: milliseconds,
  endedAt: milliseconds,
  node: text(),
  result: choiceOf<CronResult>({ done: true, failed: true, interrupted: true }),
  error: orNull(text('message of the error of a failed run')),
};

const cronProperties = {
  name: text(),
  expression: text('the cron expression'),
  timeZone: text(),
  next: orNull(whole('the next tick, in milliseconds since 1970; null while the job is paused')),
  paused: flag(),
  missed: whole('number of missed ticks since the start of the cluster'),
  running: orNull(
    withOptional(
      object({ node: text(), scheduledAt: milliseconds, startedAt: milliseconds, attempt: whole() }),
      { postponedAt: milliseconds, postponedTo: milliseconds },
    ),
  ),
  last: orNull(object(runEnd)),
  state: choice(...JOB_STATES),
  history: list(
    withOptional(object({ ...runEnd, startedAt: orNull(milliseconds), attempt: orNull(whole()) }), {
      stack: text('the beginning of the stack of the latest error; not for the read-only token'),
    }),
  ),
  failures: whole('number of runs in a row that have failed'),
  nodes: list(text('name of a node that can run it')),
};

const requested = { requestedAt: whole('when a run was requested that no node has taken yet') };

export const cron = withOptional(object(cronProperties), requested);

export const schedules = object({
  handlers: list(
    withOptional(
      object({
        name: text(),
        nodes: names,
        runners: names,
        schedules: whole(),
        due: whole('schedules that are due and have not begun'),
        running: whole(),
        failing: whole(),
        isBlocked: flag(),
        isPaused: flag(),
        waitingSince: orNull(whole('since when a due schedule has waited, in milliseconds since 1970')),
      }),
      { concurrency: whole('the sum for all runners') },
    ),
  ),
  schedules: list(
    withOptional(
      object({ ...cronProperties, at: orNull(milliseconds), data: orNull(text('a short text for people')) }),
      requested,
    ),
  ),
  cursor: orNull(text('cursor of the next page')),
});

const stateCounts = numbersOf(JOB_STATES);

export const scheduleCounts = object({
  total: whole('number of schedules'),
  states: stateCounts,
  handlers: list(object({ name: text(), states: stateCounts })),
  isPartial: flag('there are more than 10,000 schedules, so the numbers of the states are lower bounds'),
});

export const cronAction = object({
  job: text(),
  accepted: choice('run', 'pause', 'resume', 'cancel'),
});

const changedEntries = list(
  object({
    key: text(),
    deleted: flag(),
    value: anything('null for a delete'),
    exact: flag('false if JSON only approximates the value'),
    expiresAt: whole('milliseconds since 1970; 0 for never'),
  }),
);

export const partitionChanges = object({
  partition: text(),
  sides: list(names),
  here: changedEntries,
  there: changedEntries,
});

export const droppedChanges = list(
  object({
    partition: text(),
    droppedAt: whole('milliseconds since 1970'),
    total: whole('number of dropped changes, even if the list is cut'),
    entries: changedEntries,
  }),
);

export const difference = object({
  partition: text(),
  here: object(
    { keys: names, total: whole() },
    'changed only on the side of the responding node; keeping another side drops it',
  ),
  sides: list(
    object({
      side: text('side for keep'),
      written: names,
      deleted: names,
      conflicts: names,
      total: whole(),
    }),
  ),
});

export const problem = object({ statusCode: whole(), code: text(), message: text() });
