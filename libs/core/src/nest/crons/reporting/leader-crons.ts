/** Shows `@Cron()` methods with `@LeaderOnly()`. They have no record: each node announces its own last runs, which go when it does. */
import { isObservable, tap } from 'rxjs';
import { Inject, Injectable } from '@nestjs/common';
import { shortenMessage, type CronPastRun } from '@nest-cluster/protocol';
import { EphemeralEntries, type EphemeralSpace, type SeenEntry } from '../../../planes/index.js';
import type { Runtime } from '../../../ports/runtime.js';
import { isPromiseLike, isRecord, describeError } from '../../../ports/unknown-value.js';
import type { ClusterEvents } from '../../events/cluster-events.js';
import { HandlerExplorer } from '../../events/handler.explorer.js';
import { classNameOf, methodsOf, prototypeOf } from '../../methods.js';
import { isLeaderOnly, watchCalls } from '../../leadership/leader-only.rules.js';
import { RUNTIME, OWN_EVENTS } from '../../tokens.js';
import { scheduleOf, zoneOfOffset } from '../timing/cron-expression.js';
import { withState, type CronStatus } from './job-status.js';
import { FAILURES } from '../storing/schedule-counts.js';
import { CronFailedEvent } from '../declaring/tick-and-events.js';

interface Announced {
  readonly expression: string;
  readonly timeZone: string;
  readonly isDisabled: boolean;
  /** The last runs on the announcing node, latest first. */
  readonly runs: readonly {
    readonly startedAt: number;
    readonly endedAt: number;
    readonly error: string | null;
  }[];
}

/** The announced runs must fit into one ephemeral entry. */
const RUNS_MAX = 10;
const ERROR_CHARS_MAX = 140;

@Injectable()
export class LeaderCrons {
  private readonly seen = new Map<string, SeenEntry>();
  private readonly space: EphemeralSpace;

  constructor(
    @Inject(HandlerExplorer) explorer: HandlerExplorer,
    @Inject(EphemeralEntries) entries: EphemeralEntries,
    @Inject(OWN_EVENTS) private readonly events: ClusterEvents,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    this.space = entries.space('crons', {
      written: (entry) => void this.seen.set(entry.node.incarnation + entry.key, entry),
      deleted: ({ node, key }) => void this.seen.delete(node.incarnation + key),
    });
    explorer.inspect({
      instance: (instance) => {
        for (const [key, method] of methodsOf(prototypeOf(instance)))
          if (isLeaderOnly(method)) this.watch(instance, key, method);
      },
    });
  }

  list(): CronStatus[] {
    const all = [...this.seen.values()].flatMap(({ key, node, value }) => {
      const announced = value.peek();
      return isAnnounced(announced) ? [{ ...announced, name: key, node: node.name }] : [];
    });
    const firsts = [...new Map(all.map((each) => [each.name, each])).values()].sort((one, other) =>
      one.name < other.name ? -1 : 1,
    );
    return firsts.map(({ name, expression, timeZone }): CronStatus => {
      const same = all.filter((each) => each.name === name);
      const nodes = same
        .filter(({ isDisabled }) => !isDisabled)
        .map(({ node }): string => node)
        .sort();
      const history = same
        .flatMap(({ node, runs }) =>
          runs.map((run): CronPastRun => ({
            ...run,
            node,
            scheduledAt: run.startedAt,
            attempt: 1,
            result: run.error === null ? 'done' : 'failed',
          })),
        )
        .sort((one, other) => other.endedAt - one.endedAt)
        .slice(0, RUNS_MAX);
      const success = history.find(({ result }) => result === 'done');
      const failures = success ? history.indexOf(success) : history.length;
      return withState({
        id: name,
        name,
        handler: null,
        expression,
        timeZone,
        at: null,
        data: undefined,
        next: nodes.length > 0 ? this.nextOf(expression, timeZone) : null,
        isPaused: false,
        isDisabled: nodes.length === 0,
        nodes,
        running: null,
        waitingSince: null,
        last: history[0] ?? null,
        history,
        failures,
        problem: failures >= FAILURES ? 'failing' : null,
        succeededAt: success?.endedAt ?? null,
        missed: 0,
      });
    });
  }

  private nextOf(expression: string, timeZone: string): number | null {
    try {
      return scheduleOf(expression, timeZone).next(this.runtime.wall());
    } catch {
      // The expression is a date, or this node has no parser.
      return null;
    }
  }

  private watch(instance: object, key: PropertyKey, method: object): void {
    const options: unknown = Reflect.getMetadata('SCHEDULE_CRON_OPTIONS', method);
    if (!isRecord(options)) return;
    const { name, cronTime, timeZone, utcOffset, disabled } = options;
    const otherZone =
      typeof utcOffset === 'number'
        ? zoneOfOffset(utcOffset)
        : Intl.DateTimeFormat().resolvedOptions().timeZone;
    const timing = {
      expression: String(cronTime),
      timeZone: typeof timeZone === 'string' ? timeZone : otherZone,
    };
    const id = (typeof name === 'string' ? name : `${classNameOf(instance)}.${String(key)}`).slice(0, 256);
    let runs: Announced['runs'] = [];
    const announce = (): void => {
      try {
        this.space.write(id, { ...timing, isDisabled: Boolean(disabled), runs } satisfies Announced);
      } catch {
        // Full entries have a warning of their own, and must not fail the method.
      }
    };
    announce();
    watchCalls(instance, method, (call) => {
      const startedAt = this.runtime.wall();
      const ended = (error: string | null): void => {
        runs = [{ startedAt, endedAt: this.runtime.wall(), error }, ...runs].slice(0, RUNS_MAX);
        announce();
      };
      const report = (error: unknown): void => {
        ended(shortenMessage(describeError(error), ERROR_CHARS_MAX));
        this.events.emit(new CronFailedEvent(id, error, startedAt, 1, false, undefined, this.runtime.wall()));
      };
      const done = (result: unknown): unknown => {
        if (isObservable(result)) return result.pipe(tap({ complete: () => ended(null), error: report }));
        ended(null);
        return result;
      };
      const failed = (error: unknown): never => {
        report(error);
        throw error;
      };
      try {
        const result = call();
        return isPromiseLike(result) ? Promise.resolve(result).then(done, failed) : done(result);
      } catch (error) {
        return failed(error);
      }
    });
  }
}

function isAnnounced(value: unknown): value is Announced {
  if (!isRecord(value)) return false;
  const { expression, timeZone, runs } = value;
  return (
    typeof expression === 'string' &&
    typeof timeZone === 'string' &&
    Array.isArray(runs) &&
    runs.every(isRecord)
  );
}
