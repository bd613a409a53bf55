/** The handlers of schedules, each with its numbers. Its name and its numbers filter the list. */
import type { ScheduleCountsResponse, HandlerResponse } from '@nest-cluster/management/internal';
import type { Api } from './api.js';
import { arrange, button, element, part, setText, show } from './dom.js';
import { counted, duration, quantity } from './format.js';
import { parameterOf, setParameters } from './route.js';
import { attempt } from './toast.js';

/** A shorter wait is usual in a burst, in milliseconds. */
const LONG_WAIT_MS = 10_000;
/** The titles of the numbers, and the states that they stand for. */
const STATES = { All: '', Due: 'due', Running: 'running', Retrying: 'retrying', Failing: 'failed' };
const FACTS = ['Behind', 'Concurrency', 'Runs on'];

export class HandlerList {
  constructor(
    private readonly api: Api,
    private readonly changed: () => void,
  ) {
    const titles = ['Handler', ...Object.keys(STATES), ...FACTS];
    part('handler-columns').prepend(...titles.map((title) => element('th', { scope: 'col' }, title)));
  }

  draw(handlers: readonly HandlerResponse[], counts: ScheduleCountsResponse | undefined): void {
    show(part('handlers'), handlers.length > 0);
    arrange(
      part('schedule-handlers'),
      [...handlers].sort((one, other) => rankTrouble(other) - rankTrouble(one)),
      ({ name }) => name,
      ({ name }) => this.makeRow(name),
      (row, handler) => fillRow(row, handler, countRetrying(handler, counts)),
    );
  }

  private makeRow(name: string): Element {
    const filter = (): void => setParameters({ handler: name === parameterOf('handler') ? '' : name });
    const pause = button(
      'Pause',
      () => this.changePause(name, pause.textContent === 'Pause' ? 'pause' : 'resume'),
      { class: 'pause changes' },
    );
    const numbers = Object.entries(STATES).map(([title, state]) => {
      const open = (): void => {
        setParameters({ handler: name, state, search: '' });
        part('job-states').scrollIntoView({ block: 'center' });
      };
      return element(
        'td',
        { 'data-label': title },
        button('', open, { class: 'plain count', title: `${title}: ${name}` }),
      );
    });
    return element(
      'tr',
      {},
      element(
        'th',
        { scope: 'row' },
        button(name, filter, { class: 'plain name' }),
        ' ',
        element('span', { class: 'badge' }),
      ),
      ...numbers,
      element('td', { 'data-label': FACTS[0], class: 'behind' }),
      element('td', { 'data-label': FACTS[1], class: 'concurrency' }),
      element(
        'td',
        { 'data-label': FACTS[2], class: 'runners' },
        element('details', {}, element('summary'), element('span')),
      ),
      element('td', { class: 'changes' }, pause),
    );
  }

  private async changePause(name: string, action: 'pause' | 'resume'): Promise<void> {
    await attempt(`the handler ${name} was ${action}d`, () => this.api.changeJob('handlers', name, action));
    this.changed();
  }
}

function rankTrouble({ failing, isBlocked }: HandlerResponse): number {
  return failing > 0 ? 2 : Number(isBlocked);
}

/** No index knows this number. The count has a limit, and leaves out the handlers that the filter does. */
function countRetrying(
  { name, schedules }: HandlerResponse,
  counts: ScheduleCountsResponse | undefined,
): string {
  const own = counts?.handlers.find((each) => each.name === name);
  if (own === undefined) return schedules === 0 ? '0' : '–';
  return quantity(own.states.retrying) + (counts?.isPartial && own === counts.handlers.at(-1) ? '+' : '');
}

function fillRow(row: Element, handler: HandlerResponse, retrying: string): void {
  const { name, schedules, due, runners, running, failing, isBlocked, isPaused, waitingSince } = handler;
  const waitMs = waitingSince ? Date.now() - waitingSince : 0;
  const find = (selector: string): Element => row.querySelector(selector) as Element;
  const numbers = [quantity(schedules), quantity(due), quantity(running), retrying, quantity(failing)];
  row.querySelectorAll('.count').forEach((count, at) => {
    setText(count, numbers[at] ?? '');
    count.classList.toggle('zero', numbers[at] === '0');
  });
  const state = isPaused ? 'paused' : isBlocked ? 'blocked' : '';
  row.classList.toggle('idle', due + running === 0 && waitMs === 0 && name !== parameterOf('handler'));
  row.setAttribute('data-job', state);
  setText(find('.badge'), state);
  setText(find('.behind'), waitMs > LONG_WAIT_MS ? duration(waitMs) : '–');
  setText(find('.concurrency'), handler.concurrency ? quantity(handler.concurrency) : '–');
  setText(find('.runners summary'), counted(runners.length, 'node'));
  setText(find('.runners span'), runners.join('\n'));
  setText(find('.pause'), isPaused ? 'Resume' : 'Pause');
  find('.name').setAttribute('aria-pressed', String(name === parameterOf('handler')));
}
