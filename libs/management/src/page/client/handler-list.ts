/** The handlers of schedules, each with its numbers. Its name filters the list. */
import type { ScheduleHandlerStatus } from '@nest-cluster/core';
import type { Api } from './api.js';
import { arrange, button, element, part, setText, show } from './dom.js';
import { counted, duration, quantity } from './format.js';
import { parameterOf, setParameters } from './route.js';
import { attempt } from './toast.js';

/** A shorter wait is usual in a burst, in milliseconds. */
const LONG_WAIT_MS = 10_000;
const NAMED_MAX = 10;

export class HandlerList {
  constructor(
    private readonly api: Api,
    private readonly changed: () => void,
  ) {}

  draw(handlers: readonly ScheduleHandlerStatus[]): void {
    show(part('handlers'), handlers.length > 0);
    arrange(
      part('schedule-handlers'),
      [...handlers].sort((one, other) => rankTrouble(other) - rankTrouble(one)),
      ({ name }) => name,
      ({ name }) => this.makeRow(name),
      fillRow,
    );
  }

  private makeRow(name: string): Element {
    const filter = (): void => setParameters({ handler: name === parameterOf('handler') ? '' : name });
    const pause = button(
      'Pause',
      () => this.changePause(name, pause.textContent === 'Pause' ? 'pause' : 'resume'),
      { class: 'pause changes' },
    );
    return element(
      'li',
      { class: 'row chips' },
      button(name, filter, { class: 'name' }),
      ' ',
      element('span', { class: 'facts grow' }),
      element('span', { class: 'small concurrency' }),
      pause,
    );
  }

  private async changePause(name: string, action: 'pause' | 'resume'): Promise<void> {
    await attempt(`the handler ${name} was ${action}d`, () => this.api.changeJob('handlers', name, action));
    this.changed();
  }
}

function rankTrouble({ failing, isBlocked }: ScheduleHandlerStatus): number {
  return failing > 0 ? 2 : Number(isBlocked);
}

function nameNodes(names: readonly string[]): string {
  const more = names.length > NAMED_MAX ? ` and ${names.length - NAMED_MAX} more` : '';
  return names.slice(0, NAMED_MAX).join(', ') + more;
}

function fillRow(row: Element, handler: ScheduleHandlerStatus): void {
  const { name, schedules, due, runners, running, failing, isBlocked, isPaused, waitingSince } = handler;
  const waitMs = waitingSince ? Date.now() - waitingSince : 0;
  const find = (selector: string): Element => row.querySelector(selector) as Element;
  const facts = [
    counted(schedules, 'schedule'),
    due && `${quantity(due)} due`,
    running && `${quantity(running)} running`,
    failing && `${quantity(failing)} failing`,
    waitMs > LONG_WAIT_MS && `${duration(waitMs)} behind`,
    isBlocked && 'blocked',
    isPaused && 'paused',
    due + running > 0 && runners.length > 0 && `on ${nameNodes(runners)}`,
  ];
  setText(find('.facts'), facts.filter(Boolean).join(', '));
  setText(find('.concurrency'), handler.concurrency ? `concurrency ${quantity(handler.concurrency)}` : '');
  setText(find('.pause'), isPaused ? 'Resume' : 'Pause');
  find('.name').setAttribute('aria-pressed', String(name === parameterOf('handler')));
}
