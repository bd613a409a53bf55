/** Exactly which of the shipped alerts fire in each story. The series come from running nodes, and promtool evaluates them. */
import { Fleet } from '../../features/alerts/fleet.fixture.js';
import { findAlerts } from '../../features/alerts/prometheus.fixture.js';
import * as act from '../../features/alerts/stories.fixture.js';

/** The alerts without their prefix `Cluster`. One in brackets has ended by the end of the story. Null: the story cannot happen there. */
type Alerts = string | null;
type Row = readonly [
  story: string,
  replicas: number,
  steps: (act.Story | number)[],
  mesh: Alerts,
  engine: Alerts,
];

const NEW_METRICS = /^cluster_(warning|node_failures|start_|cron_(given_up|still_failing|fails_alone))/;

// prettier-ignore
const STORIES: readonly Row[] = [
  ['the engine restarts empty', 3, [act.restartEngine('empty'), 3], null, 'DataLost'],
  ['the engine restarts with its data', 3, [act.restartEngine('kept'), 3], null, ''],
  ['a failover loses 100 schedules', 3, [act.failOver, 3], null, 'DataLost'],
  ['the engine is down', 3, [act.stopEngine, 4], null, 'EngineFails HistoryIncomplete JobBlocked NoLeader'],
  ['the engine is away for 15 s', 3, [act.stopEngine, 0.25, act.startEngine, 4], null, ''],
  ['the leader is cut off', 3, [act.cutOffLeader, 4], 'HistoryIncomplete JobBlocked LeadersDisagree NoQuorum WorkStopped', 'EngineFails HistoryIncomplete JobBlocked LeadersDisagree'],
  ['two of three nodes crash', 3, [act.crash(2), 4], 'HistoryIncomplete JobBlocked NoLeader NoQuorum WorkStopped', ''],

  ['one of 100 cards is declined', 3, [act.declineCard, 17], '(JobFailing) (TickGivenUp)', '(JobFailing) (TickGivenUp)'],
  ['a month after that, retries succeed during a deploy', 3, [act.declineLongAgo, act.retryCharges, act.deploy(1), 4], '', ''],
  ['a month after that, a replica is broken', 3, [act.declineLongAgo, act.breakReplica, 4], 'ReplicaBroken', 'ReplicaBroken'],
  ['a nightly job fails once', 3, [act.failJob('nightly'), 4], 'TickGivenUp', 'TickGivenUp'],
  ['a nightly job hangs for nine minutes', 3, [act.hangNightly, 11], '', ''],
  ['a crash interrupts the only attempt', 3, [act.interruptPayout, 2], 'TickGivenUp', 'TickGivenUp'],
  ['a job keeps failing', 3, [act.failJob('rates'), 20], 'JobFailing TickGivenUp', 'JobFailing TickGivenUp'],
  ['a daily schedule fails each attempt', 3, [act.failSubscription, 18], 'JobFailing (TickGivenUp)', 'JobFailing (TickGivenUp)'],
  ['a backlog waits', 3, [act.addBacklog, 11], 'JobDelayed', 'JobDelayed'],
  ['a job is removed, and later cancelled', 3, [act.removeJob, 7, act.cancelJob, 1], '(JobBlocked)', '(JobBlocked)'],
  ['a pause drops ticks', 3, [act.pauseCharges, 3], '', ''],
  ['a node stays in maintenance mode', 3, [act.holdWork, 6], 'WorkWaits', 'WorkWaits'],

  ['with the metrics of 0.5.0, a job keeps failing', 3, [act.failJob('rates'), 4], 'JobFailing', 'JobFailing'],
  ['with the metrics of 0.5.0, a daily schedule fails', 3, [act.failSubscription, 18], 'JobFailing', 'JobFailing'],
  ['with the metrics of 0.5.0, a card was declined a month ago', 3, [act.declineLongAgo, 4], '', ''],

  ['3 replicas with a size are deployed', 3, [act.deploy(1), 11], '', ''],
  ['4 replicas are deployed', 4, [act.deploy(1), 3], '', ''],
  ['5 replicas are deployed', 5, [act.deploy(1), 11], '', ''],
  ['5 replicas with a size restart under their names', 5, [act.restartInPlace, 11], '', ''],
  ['30 replicas are deployed one by one', 30, [act.deploy(1), 3], '', ''],
  ['30 replicas are deployed by quarters', 30, [act.deploy(8), 3], '', ''],
  ['3 replicas scale to 30 and back', 3, [act.scale(30), 1, act.scale(3), 11], '', ''],
  // A mesh of two stops at its next failure.
  ['6 replicas scale to 2', 6, [act.scale(2), 11], 'NoMargin', ''],
  ['a host with 4 of 12 replicas fails', 12, [act.crash(4), act.scale(12), 3], '', ''],
  ['a replica crashes in a loop', 3, [act.crashInLoop(0.25)], 'Flapping', 'Flapping'],
  ['a replica crashes every five minutes', 3, [act.crashInLoop(5)], 'Flapping', 'Flapping'],
  ['the only replica crashes in a loop', 1, [act.crashInLoop(0.25)], 'Flapping', 'Flapping'],
];

describe.each(['a mesh', 'an engine'] as const)('on %s', (backend) => {
  const rows = STORIES.flatMap(([story, replicas, steps, mesh, engine]) => {
    const alerts = backend === 'a mesh' ? mesh : engine;
    return alerts === null ? [] : [[story, replicas, steps, alerts] as const];
  });

  it.each(rows)(
    '%s',
    async (story, replicas, steps, alerts) => {
      const fleet = new Fleet(backend);
      if (story.includes('with a size')) fleet.options = { size: replicas };
      try {
        await fleet.begin(replicas);
        await act.inOrder(...steps)(fleet);
        const ignored = story.includes('0.5.0') ? NEW_METRICS : undefined;
        const { fired, firing } = findAlerts(fleet.scrapes.listSeries({ labels: 'job="shop"', ignored }));
        expect(fired.map((name) => (firing.includes(name) ? name : `(${name})`)).join(' ')).toBe(alerts);
      } finally {
        await fleet.stop();
      }
    },
    600_000,
  );
});
