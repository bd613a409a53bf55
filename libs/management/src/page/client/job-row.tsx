/** One job or schedule in one line. A click on its name opens its data, its error with the stack, and its last runs. */
import type { CronResponse, HandlerResponse } from '@nest-cluster/management/internal';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { Button, cellsOf, Columns, Scroll } from './controls.js';
import { Confirm } from './dialog.js';
import { counted, dateTime, describeRecurrence, duration } from './format.js';
import { explainDelay } from './lateness.js';
import { usePage } from './page-state.js';
import { addressOf } from './route.js';
import { RESULT_SIGNS } from './run-table.js';

export type ShownJob = CronResponse & { readonly at?: number | null; readonly data?: string | null };
export type JobAction = keyof typeof RESULTS;

export const RESULTS = {
  run: 'asked to run',
  pause: 'paused',
  resume: 'resumed',
  cancel: 'deleted',
} as const;
export const DELETION = 'What is deleted does not run again. A current run is asked to stop.';
const MARKS_MAX = 5;

export function kindOf(job: ShownJob): 'crons' | 'schedules' {
  return 'at' in job ? 'schedules' : 'crons';
}

export function takesAction(job: ShownJob, action: JobAction): boolean {
  if (job.state === 'disabled') return false;
  return action !== 'cancel' || kindOf(job) === 'schedules' || job.nodes.length === 0;
}

interface JobRowProps {
  readonly job: ShownJob;
  readonly handler: HandlerResponse | undefined;
  readonly isSelected: boolean;
  readonly select: (isSelected: boolean) => void;
}

export function JobRow({ job, handler, isSelected, select }: JobRowProps): JSX.Element {
  const page = usePage();
  const [isOpen, setOpen] = useState(false);
  const { now } = page;
  const { name, state, history, failures, missed } = job;
  const [latest] = history;
  const ended =
    latest && `${duration(now - latest.endedAt)} ago: ${failures > 0 ? errorOf(job) : latest.result}`;
  const change = async (action: JobAction): Promise<void> => {
    const error = await page.attempt(`${name} was ${RESULTS[action]}`, () =>
      page.api.changeJob(kindOf(job), name, action),
    );
    if (!error && action === 'cancel') select(false);
  };
  const question = {
    title: `Delete ${name}?`,
    text: [DELETION],
    confirm: 'Delete',
    act: () => change('cancel'),
  };
  return (
    <li class="job" data-key={name} data-job={state}>
      {takesAction(job, 'run') && (
        <input
          type="checkbox"
          class="changes"
          aria-label={`Select ${name}`}
          checked={isSelected}
          onChange={() => select(!isSelected)}
        />
      )}
      <div class="title">
        <Button class="plain opener" title={name} aria-expanded={isOpen} act={() => setOpen(!isOpen)}>
          {name}
        </Button>{' '}
        <span class="badge">{state}</span>
      </div>
      <p class="next">{describeNext(job, now)}</p>
      <div class="outcome">
        <p class="marks" aria-hidden="true">
          {history
            .slice(0, MARKS_MAX)
            .map(({ result }) => <span class={result}>{RESULT_SIGNS[result]}</span>)
            .reverse()}
        </p>
        <p class={failures > 0 ? 'last bad' : 'last'}>
          {(ended ?? 'no run yet') + (missed > 0 ? `; ${missed} missed` : '')}
        </p>
      </div>
      {takesAction(job, 'run') && (
        <div class="actions changes" role="group" aria-label={name}>
          <Button class="run" act={() => change('run')}>
            Run now
          </Button>
          {/* Resuming one schedule does not end the pause of its handler. */}
          {!handler?.isPaused && (
            <Button class="pause" act={() => change(job.paused ? 'resume' : 'pause')}>
              {job.paused ? 'Resume' : 'Pause'}
            </Button>
          )}
          {takesAction(job, 'cancel') && (
            <Confirm class="danger" question={question}>
              Delete…
            </Confirm>
          )}
        </div>
      )}
      <p class="small delay">{explainDelay(job, handler, now)}</p>
      {isOpen && <JobDetails job={job} />}
    </li>
  );
}

function JobDetails({ job }: { readonly job: ShownJob }): JSX.Element {
  const { name, history, failures, running, next, nodes } = job;
  const failed = history.find(({ stack }) => stack !== undefined);
  const timing = [
    job.at ? `once, ${dateTime(job.at)}` : describeRecurrence(job),
    running && job.state === 'running'
      ? `attempt ${running.attempt} on ${running.node}`
      : next && `next run at ${dateTime(next)}`,
    nodes.length > 1 ? counted(nodes.length, 'node') : (nodes[0] ?? 'no node has it'),
  ];
  return (
    <div class="details">
      <p class="small timing">{timing.filter(Boolean).join(' · ')}</p>
      {failures > 0 && (
        <p class="error">
          {failures > 1 ? `${failures} failed runs in a row` : 'Failed'}: {errorOf(job)}
        </p>
      )}
      {failed && <p class="stack">{`${failed.error ?? ''}\n${failed.stack}`}</p>}
      <p class="data">{job.data}</p>
      {history[0] && (
        <Scroll label={`Runs of ${name}`}>
          <table class="stacks">
            <Columns titles={Object.keys(describeRun(history[0]))} />
            <tbody>
              {history.map((run) => (
                <tr>{cellsOf(describeRun(run))}</tr>
              ))}
            </tbody>
          </table>
        </Scroll>
      )}
      <a class="past" href={addressOf('runs', kindOf(job) === 'crons' ? { handler: name } : { name })}>
        History of its runs
      </a>
    </div>
  );
}

function errorOf({ history }: ShownJob): string {
  return history[0]?.error ?? 'its node went down';
}

function describeNext({ running, state, next, requestedAt }: ShownJob, now: number): string {
  const request = requestedAt === undefined ? '' : 'a run is requested';
  if (running && state === 'running')
    return `runs for ${duration(now - running.startedAt)}${request && `, ${request}`}`;
  if (request || next === null) return request || 'no next run';
  return next < now - 1_000 ? `due since ${duration(now - next)}` : `next run in ${duration(next - now)}`;
}

function describeRun({
  startedAt,
  endedAt,
  node,
  attempt,
  result,
  error,
}: CronResponse['history'][number]): Record<string, string | number | null> {
  // This time includes the claim of the run, so it is too long by some milliseconds.
  const ms = endedAt - (startedAt ?? endedAt);
  return {
    Started: startedAt === null ? '–' : dateTime(startedAt),
    Duration: startedAt === null ? '–' : ms < 1_000 ? 'under 1 s' : duration(ms),
    Node: node,
    Attempt: attempt ?? '–',
    Result: `${RESULT_SIGNS[result]} ${result}`,
    Error: error,
  };
}
