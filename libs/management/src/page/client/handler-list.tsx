/** The handlers of schedules, each with its numbers. Its name and its numbers filter the list. */
import type { HandlerResponse, ScheduleCountsResponse } from '@nest-cluster/management/internal';
import type { JSX } from 'preact';
import { Button, Card, cellsOf, Columns } from './controls.js';
import { counted, duration, quantity } from './format.js';
import { usePage } from './page-state.js';
import { parameterOf, setParameters } from './route.js';

/** A shorter wait is usual in a burst, in milliseconds. */
const LONG_WAIT_MS = 10_000;
/** The titles of the numbers, and the states that they stand for. */
const STATES = { All: '', Due: 'due', Running: 'running', Retrying: 'retrying', Failing: 'failed' };
/** The titles of the other columns, and their classes. */
const FACTS: Readonly<Record<string, string>> = {
  Behind: 'behind',
  Concurrency: 'concurrency',
  'Runs on': 'runners',
};

type Counts = ScheduleCountsResponse | undefined;

export function HandlerList({
  handlers,
  counts,
}: {
  readonly handlers: readonly HandlerResponse[];
  readonly counts: Counts;
}): JSX.Element {
  return (
    <Card id="handlers" title="Handlers of schedules">
      <table class="stacks">
        <Columns titles={['Handler', ...Object.keys({ ...STATES, ...FACTS }), 'Action']} />
        <tbody id="schedule-handlers">
          {handlers
            .toSorted((one, other) => rankTrouble(other) - rankTrouble(one))
            .map((handler) => (
              <HandlerRow key={handler.name} handler={handler} counts={counts} />
            ))}
        </tbody>
      </table>
    </Card>
  );
}

function HandlerRow({
  handler,
  counts,
}: {
  readonly handler: HandlerResponse;
  readonly counts: Counts;
}): JSX.Element {
  const page = usePage();
  const { name, schedules, due, runners, running, failing, isBlocked, isPaused, waitingSince, concurrency } =
    handler;
  const isChosen = name === parameterOf('handler');
  const waitMs = waitingSince ? page.now - waitingSince : 0;
  const numbers = [
    quantity(schedules),
    quantity(due),
    quantity(running),
    countRetrying(handler, counts),
    quantity(failing),
  ];
  const badge = isPaused ? 'paused' : isBlocked ? 'blocked' : '';
  const action = isPaused ? 'resume' : 'pause';
  const changePause = (): unknown =>
    page.attempt(`the handler ${name} was ${action}d`, () => page.api.changeJob('handlers', name, action));
  const open = (state: string): void => {
    setParameters({ handler: name, state, search: '' });
    document.querySelector('#job-states')?.scrollIntoView({ block: 'center' });
  };
  const facts = {
    Behind: waitMs > LONG_WAIT_MS ? duration(waitMs) : '–',
    Concurrency: concurrency ? quantity(concurrency) : '–',
    'Runs on': (
      <details>
        <summary>{counted(runners.length, 'node')}</summary>
        <span>{runners.join('\n')}</span>
      </details>
    ),
  };
  return (
    <tr
      data-key={name}
      data-job={badge}
      class={due + running === 0 && waitMs === 0 && !isChosen ? 'idle' : undefined}
    >
      <th scope="row">
        <Button
          class="plain name"
          aria-pressed={isChosen}
          act={() => setParameters({ handler: isChosen ? '' : name })}
        >
          {name}
        </Button>{' '}
        <span class="badge">{badge}</span>
      </th>
      {Object.entries(STATES).map(([title, state], at) => (
        <td data-label={title}>
          <Button
            class={`plain count${numbers[at] === '0' ? ' zero' : ''}`}
            title={`${title}: ${name}`}
            act={() => open(state)}
          >
            {numbers[at]}
          </Button>
        </td>
      ))}
      {cellsOf(facts, (title) => FACTS[title])}
      <td class="changes">
        <Button class="pause" act={changePause}>
          {isPaused ? 'Resume' : 'Pause'}
        </Button>
      </td>
    </tr>
  );
}

function rankTrouble({ failing, isBlocked }: HandlerResponse): number {
  return failing > 0 ? 2 : Number(isBlocked);
}

/** No index knows this number. The count has a limit, and leaves out the handlers that the filter does. */
function countRetrying({ name, schedules }: HandlerResponse, counts: Counts): string {
  const own = counts?.handlers.find((each) => each.name === name);
  if (own === undefined) return schedules === 0 ? '0' : '–';
  return quantity(own.states.retrying) + (counts?.isPartial && own === counts.handlers.at(-1) ? '+' : '');
}
