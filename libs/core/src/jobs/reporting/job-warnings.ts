/**
 * Warns on every node while jobs or schedules keep failing, cannot run, or wait long (Q5, Q7, C13). One warning names all jobs with the
 * same problem.
 */
import { Inject, Injectable } from '@nestjs/common';
import { isEnabled, ROLLING_MS, isClaimed, type KnownJob, type NodeOffer } from '@nest-cluster/protocol';
import type { Runtime } from '../../support/runtime.js';
import type { Cluster } from '../../membership/cluster.js';
import type { ResolvedOptions } from '../../options/resolve-options.js';
import { OWN_CLUSTER, RESOLVED_OPTIONS, RUNTIME } from '../../node/tokens.js';
import { DifferingTimes } from './differing-times.js';
import { ScheduleSamples } from './schedule-samples.js';
import { ClusterClock } from '../../coordination/cluster-clock.js';
import { GatheredWarning, type Problem } from '../../node/warnings/gathered-warning.js';
import { ClusterWarnings } from '../../node/warnings/warnings.js';
import { JobPlacement } from '../placing/job-placement.js';
import { DELAYED_MS, JobStatus, type CronStatus, type ScheduleHandlerStatus } from './job-status.js';
import { handlerKeyOf, idOf, keyOf } from '../storing/keys-and-encoding.js';

const NAMED_MAX = 5;
/** A run that began so far in the future comes from a wrong clock, in milliseconds. */
const AHEAD_MS = 10_000;
const ANNOUNCED_WAIT =
  'waiting for the lock, permit or rate limit of the method, or to run alone after several crashes. Check the holder of the lock, or raise the limit. A method that hangs keeps its lock beyond timeoutMs, unless the lock has holdMaxMs';
const POSTPONED = 'That run was postponed; to skip its tick, return instead of throwing PostponeError';

@Injectable()
export class JobWarnings {
  /** What was blocked at the last check. A node that restarts or takes over blocks work for a moment. */
  private blocked: readonly string[] = [];
  private readonly failed: ScheduleSamples;
  private readonly first: ScheduleSamples;
  private readonly gathered: Record<'failing' | 'blocked' | 'delayed' | 'shared' | 'times', GatheredWarning>;
  private readonly times = new DifferingTimes();
  private isAhead = false;

  constructor(
    @Inject(JobStatus) private readonly status: JobStatus,
    @Inject(JobPlacement) private readonly placement: JobPlacement,
    @Inject(ClusterClock) private readonly clock: ClusterClock,
    @Inject(ClusterWarnings) private readonly warnings: ClusterWarnings,
    @Inject(OWN_CLUSTER) private readonly cluster: Cluster,
    @Inject(RUNTIME) private readonly runtime: Runtime,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
  ) {
    this.failed = new ScheduleSamples(status, runtime, true);
    this.first = new ScheduleSamples(status, runtime, false);
    this.gathered = {
      failing: new GatheredWarning(warnings, runtime, 'CLUSTER_JOB_FAILING', 'no job keeps failing any more'),
      blocked: new GatheredWarning(warnings, runtime, 'CLUSTER_JOB_BLOCKED', 'all jobs can run again'),
      delayed: new GatheredWarning(warnings, runtime, 'CLUSTER_JOB_DELAYED', 'no job waits long any more'),
      times: new GatheredWarning(
        warnings,
        runtime,
        'CLUSTER_JOB_TIMES_DIFFER',
        'all nodes agree on the times of their jobs',
      ),
      shared: new GatheredWarning(
        warnings,
        runtime,
        'CLUSTER_JOB_NAME_SHARED',
        'all jobs have names of their own',
      ),
    };
  }

  updateWarnings(): void {
    // The warning about maintenance mode says why all work waits.
    if (this.options.holdWork) return;
    const failing = [...this.placement.methods()].flatMap((key) => this.describeBrokenNodes(key));
    const blocked: string[] = [];
    const delayed: Problem[] = [];
    const shared: string[] = [];
    const offers = new Map<string, readonly NodeOffer[]>();
    const isDelayed = (since: number | null): boolean =>
      since !== null && since < this.clock.now() - DELAYED_MS;
    const [jobs, handlers] = [this.status.jobs(), this.status.handlers()];
    this.updateClockWarning(jobs, handlers);
    this.failed.forgetOthers(handlers.filter((handler) => handler.failing > 0));
    for (const job of jobs) {
      const { name, problem, history, running, waitingSince } = job;
      if (problem === 'failing')
        failing.push({
          about: keyOf(name),
          text: `the job ${name} keeps failing: ${history[0]?.error ?? 'its node went down'}`,
        });
      if (problem === 'blocked') blocked.push(`the job ${name} cannot run: ${this.explainBlock(job)}`);
      else if (isDelayed(waitingSince) && this.status.findAnnouncedWait(keyOf(name)) < Infinity)
        delayed.push({
          about: keyOf(name),
          text: `the job ${name} has been due for minutes, ${ANNOUNCED_WAIT}`,
        });
      else if (running !== null && isDelayed(waitingSince))
        delayed.push({
          about: keyOf(name),
          text: `the job ${name} has been due for minutes, behind its run on ${running.node}. ${running.postponedTo === undefined ? 'Set timeoutMs if it can hang, or restart that node' : POSTPONED}`,
        });
      const namesakes = findNamesakes(this.placement.describeJob(keyOf(name)), this.clock.now());
      if (namesakes === undefined) offers.set(keyOf(name), this.placement.offersOf(keyOf(name)));
      else
        shared.push(
          `${namesakes.map(({ node }) => node.name).join(' and ')} have different jobs with the default name ${name}, so only one of them runs. Give each its own option name`,
        );
    }
    for (const { name, nodes, failing: count, isBlocked, waitingSince } of handlers) {
      if (count > 0)
        failing.push({
          about: handlerKeyOf(name),
          count,
          text: `${count} of the schedules of ${name} failed${this.nameFailed(name, count)}`,
        });
      const line = `the schedules of the handler ${name} wait: ${causeOf(nodes)}`;
      if (isBlocked) blocked.push(line);
      if (isDelayed(waitingSince) && !(isBlocked && this.blocked.includes(line)))
        delayed.push({
          about: handlerKeyOf(name),
          text: `schedules of the handler ${name} have been due for minutes, ${this.explainDelay(handlerKeyOf(name))}`,
        });
    }
    this.gathered.failing.reportProblems(failing);
    this.gathered.blocked.reportProblems(blocked.filter((line) => this.blocked.includes(line)));
    this.gathered.delayed.reportProblems(delayed);
    this.gathered.shared.reportProblems(shared);
    this.gathered.times.reportProblems(this.times.findProblems(offers, this.runtime.mono()));
    this.blocked = blocked;
  }

  private explainDelay(method: string): string {
    const offers = this.placement.offersOf(method);
    const hasKeys = offers.some((offer) => offer.hasKeys);
    const waitsForKey = offers.some((offer) => offer.waitsForKey);
    if (waitsForKey && !hasKeys)
      return `${ANNOUNCED_WAIT}. Set concurrencyKey and concurrencyPerKey, so that the backlog of one key does not hold up the others`;
    if (waitsForKey || this.status.findAnnouncedWait(method) < Infinity) return ANNOUNCED_WAIT;
    return `behind other runs. Raise concurrency${hasKeys ? ' or concurrencyPerKey' : ''}, or set timeoutMs if it can hang. If none runs, end the transactions that hold them`;
  }

  private nameFailed(handler: string, count: number): string {
    const page = this.failed.readPage(handler, String(count));
    const crashed = page.find(({ history }) => history[0]?.result === 'interrupted');
    if (crashed) return `, such as ${crashed.id}, whose node went down during its run`;
    return page[0] ? `, such as ${page[0].id}` : '';
  }

  /**
   * No tick runs twice (C2), so a job that ran by a clock that was ahead pauses until the true time has caught up. That shows when the
   * leader changes, or when the clock is corrected.
   */
  private updateClockWarning(jobs: readonly CronStatus[], handlers: readonly ScheduleHandlerStatus[]): void {
    const now = this.clock.now();
    const sampled = handlers.filter(({ schedules }) => schedules > 0 && this.cluster.self.leader);
    const reason = String(Math.round((this.isAhead ? now : now - this.runtime.mono()) / AHEAD_MS));
    this.first.forgetOthers(sampled);
    const ahead = [...jobs, ...sampled.flatMap(({ name }) => this.first.readPage(name, reason))].find(
      ({ history: [run], next }) =>
        next !== null && (run?.scheduledAt ?? 0) <= next && (run?.startedAt ?? 0) > now + AHEAD_MS,
    );
    this.isAhead = ahead !== undefined;
    if (ahead === undefined) return this.warnings.clear('CLUSTER_CLOCKS_DIFFER', 'the records of jobs');
    this.warnings.raise(
      'CLUSTER_CLOCKS_DIFFER',
      `${ahead.id} last ran on ${ahead.history[0]?.node} by a clock that was ahead of this node's, so it rests until ${new Date(ahead.next ?? 0).toISOString()}, and other jobs may too. Synchronize the machines by NTP. If that clock was ahead by more than ten minutes, then call run(), which brings it back to the right time and may repeat the ticks that ran early`,
      { about: 'the records of jobs' },
    );
  }

  private explainBlock({ name, nodes, running, isDisabled }: CronStatus): string {
    if (isDisabled)
      return 'the nodes that had it enabled are down, so its tick waits. Start one of them. If you have disabled it there too, call pause(), and give them a CLUSTER_NODE_BASENAME of their own';
    if (isClaimed(running) && nodes.length > 0)
      return `its run is on ${running.node}, which does not respond and may be blocked`;
    const other = this.placement.findPredecessor(keyOf(name));
    return other === undefined || nodes.length === 0 ? causeOf(nodes) : explainPredecessor(other);
  }

  private describeBrokenNodes(key: string): Problem[] {
    const names = this.status.listBrokenNodes(key);
    const text = `the runs of ${idOf(key)} keep failing on ${names.slice(0, NAMED_MAX).join(', ')}, but succeed on other nodes. Read the log there, or replace that node`;
    return names.length > 0 ? [{ about: text, text }] : [];
  }
}

function causeOf(nodes: readonly string[]): string {
  return nodes.length === 0
    ? 'no node has it. Start one that does, or call cancel() if it was removed. A renamed job needs formerNames'
    : 'no node takes it. Check that there is a leader, and with @LeaderOnly() that the leader has the method';
}

export function explainPredecessor(key: string): string {
  return `it is declared like ${idOf(key)}, so it waits for up to ten minutes. If it is that job, add formerNames: ['${idOf(key)}']. If it is a new job, add formerNames: [] to end the wait, or give its nodes a CLUSTER_NODE_BASENAME of their own`;
}

/** Two offers of different jobs that have the same default name. A job that has changed since it was recorded gets time for its deploy. */
function findNamesakes({ offers, record }: KnownJob, now: number): readonly NodeOffer[] | undefined {
  const before = Math.max(record ? (record.createdAt ?? 0) : now, now - ROLLING_MS);
  const [one, ...others] = offers
    .filter((offer) => offer.source !== undefined && isEnabled(offer))
    .sort((a, b) => a.node.startedAt - b.node.startedAt);
  if (one === undefined) return undefined;
  const other = others.find(
    ({ source, expression, timeZone, node }) =>
      (source !== one.source || expression !== one.expression || timeZone !== one.timeZone) &&
      node.startedAt <= before,
  );
  return other && [one, other];
}
