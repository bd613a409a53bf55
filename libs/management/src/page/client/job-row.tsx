/** One job or schedule in one line. A click on its name opens its data, its error with the stack, and its last runs. */
import type { CronResponse, HandlerResponse } from '@nest-cluster/management/internal';
import { arrange, button, element, setText, show } from './dom.js';
import { counted, dateTime, describeRecurrence, duration, named } from './format.js';
import { explainDelay } from './lateness.js';
import { addressOf } from './route.js';
import { RESULT_SIGNS } from './run-row.js';

export type ShownJob = CronResponse & { readonly at?: number | null; readonly data?: string | null };
export type JobAction = 'run' | 'pause' | 'resume' | 'cancel';

const MARKS_MAX = 5;
const RUN_COLUMNS = ['Started', 'Duration', 'Node', 'Attempt', 'Result', 'Error'];

export function kindOf(job: ShownJob): 'crons' | 'schedules' {
  return 'at' in job ? 'schedules' : 'crons';
}

export function takesAction(job: ShownJob, action: JobAction): boolean {
  if (job.state === 'disabled') return false;
  return action !== 'cancel' || kindOf(job) === 'schedules' || job.nodes.length === 0;
}

export function jobRow(
  name: string,
  act: (action: JobAction) => unknown,
  select: (isSelected: boolean) => void,
): HTMLLIElement {
  const pause = button('Pause', () => act(pause.textContent === 'Pause' ? 'pause' : 'resume'), {
    class: 'pause',
  });
  const box = element('input', { type: 'checkbox', class: 'changes', 'aria-label': `Select ${name}` });
  box.addEventListener('change', () => select(box.checked));
  const line = (kind: string): HTMLElement => element('p', { class: kind });
  const head = element('tr', {}, ...RUN_COLUMNS.map((title) => element('th', { scope: 'col' }, title)));
  const table = element('table', { class: 'stacks' }, element('thead', {}, head), element('tbody'));
  const details = element(
    'div',
    { class: 'details', hidden: true },
    line('small timing'),
    line('error'),
    line('stack'),
    line('data'),
    element('div', { class: 'scroll', tabindex: 0, role: 'group', 'aria-label': `Runs of ${name}` }, table),
    element('a', { class: 'past', href: addressOf('runs', { name }) }, 'History of its runs'),
  );
  const toggle = (): void => {
    opener.setAttribute('aria-expanded', String(details.hidden));
    show(details, Boolean(details.hidden));
  };
  const opener = button(name, toggle, { class: 'plain opener', title: name, 'aria-expanded': 'false' });
  return element(
    'li',
    { class: 'job' },
    box,
    element('div', { class: 'title' }, opener, ' ', element('span', { class: 'badge' })),
    line('next'),
    element(
      'div',
      { class: 'outcome' },
      element('p', { class: 'marks', 'aria-hidden': 'true' }),
      line('last'),
    ),
    element(
      'div',
      { class: 'actions changes', role: 'group', 'aria-label': name },
      button('Run now', () => act('run'), { class: 'run' }),
      pause,
      button('Delete…', () => act('cancel'), { class: 'danger' }),
    ),
    line('small delay'),
    details,
  );
}

export function fillJobRow(
  row: Element,
  job: ShownJob,
  now: number,
  { isSelected, handler }: { readonly isSelected: boolean; readonly handler: HandlerResponse | undefined },
): void {
  const { history, next, running, nodes } = job;
  const [latest] = history;
  const failed = history.find(({ stack }) => stack !== undefined);
  const find = (selector: string): HTMLElement => row.querySelector(selector) as HTMLElement;
  const timing = job.at ? `once, ${dateTime(job.at)}` : describeRecurrence(job);
  const upcoming =
    next === null
      ? 'no next run'
      : next < now - 1_000
        ? `due since ${duration(now - next)}`
        : `next run in ${duration(next - now)}`;
  const error = latest?.error ?? 'its node went down';
  const ended =
    latest && `${duration(now - latest.endedAt)} ago: ${job.failures > 0 ? error : latest.result}`;
  const texts = {
    '.badge': job.state,
    '.next': [
      running && job.state === 'running'
        ? `runs for ${duration(now - running.startedAt)}`
        : job.requestedAt === undefined && upcoming,
      job.requestedAt !== undefined && 'a run is requested',
    ]
      .filter(Boolean)
      .join(', '),
    '.last': (ended ?? 'no run yet') + (job.missed > 0 ? `; ${job.missed} missed` : ''),
    '.delay': explainDelay(job, handler, now),
    '.pause': job.paused ? 'Resume' : 'Pause',
    '.timing': [
      timing,
      running && job.state === 'running'
        ? `attempt ${running.attempt} on ${running.node}`
        : next && `next run at ${dateTime(next)}`,
      nodes.length > 1 ? counted(nodes.length, 'node') : nodes.length > 0 ? named(nodes) : 'no node has it',
    ]
      .filter(Boolean)
      .join(' · '),
    '.error':
      job.failures > 0
        ? `${job.failures > 1 ? `${job.failures} failed runs in a row` : 'Failed'}: ${error}`
        : '',
    '.stack': failed ? `${failed.error ?? ''}\n${failed.stack}` : '',
    '.data': job.data ?? '',
  };
  for (const [selector, text] of Object.entries(texts)) setText(find(selector), text);
  row.setAttribute('data-job', job.state);
  (find('input') as HTMLInputElement).checked = isSelected;
  for (const selector of ['input', '.actions']) show(find(selector), takesAction(job, 'run'));
  // Resuming one schedule does not end the pause of its handler.
  show(find('.pause'), !handler?.isPaused);
  if (kindOf(job) === 'crons') find('.past').setAttribute('href', addressOf('runs', { handler: job.name }));
  show(find('.danger'), takesAction(job, 'cancel'));
  find('.last').classList.toggle('bad', job.failures > 0);
  show(find('.stack'), failed !== undefined);
  show(find('.scroll'), history.length > 0);
  find('.marks').replaceChildren(
    ...history
      .slice(0, MARKS_MAX)
      .map(({ result }) => element('span', { class: result }, RESULT_SIGNS[result]))
      .reverse(),
  );
  arrange(
    find('tbody'),
    history,
    (run) => `${run.scheduledAt} ${run.attempt} ${run.endedAt}`,
    pastRunRow,
    () => undefined,
  );
}

function pastRunRow({
  startedAt,
  endedAt,
  node,
  attempt,
  result,
  error,
}: CronResponse['history'][number]): Element {
  // This time includes the claim of the run, so it is too long by some milliseconds.
  const ms = endedAt - (startedAt ?? endedAt);
  const times =
    startedAt === null ? ['–', '–'] : [dateTime(startedAt), ms < 1_000 ? 'under 1 s' : duration(ms)];
  const cells = [...times, node, String(attempt ?? '–'), `${RESULT_SIGNS[result]} ${result}`, error ?? ''];
  return element(
    'tr',
    {},
    ...cells.map((text, index) => element('td', { 'data-label': RUN_COLUMNS[index] }, text)),
  );
}
