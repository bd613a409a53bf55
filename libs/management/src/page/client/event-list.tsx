/** The list of events, newest first. */
import type { JSX } from 'preact';
import { Card, SearchField, Switch } from './controls.js';
import { clock } from './format.js';
import { usePage } from './page-state.js';
import { parameterOf } from './route.js';
import { useQuery } from './use-query.js';

const DAY = new Intl.DateTimeFormat([], { month: 'short', day: 'numeric' });

export function EventList(): JSX.Element {
  const page = usePage();
  const { log } = page;
  useQuery(log.hasGap ? 'gap' : undefined, async () => {
    const { events } = await page.api.history();
    if (page.standing === 'member') log.fillGap(events);
  });
  const search = parameterOf('search').toLowerCase();
  const hasStore = parameterOf('store') !== '';
  const lines = log
    .listLines()
    .filter(
      ({ kind, text }) => (hasStore || kind !== 'store') && `${kind} ${text}`.toLowerCase().includes(search),
    );
  const head = [
    <span class="grow" />,
    <Switch id="log-store" parameter="store" label="with writes and deletes, and members of groups" />,
    <SearchField id="log-search" parameter="search" label="Filter events" hint="Filter, such as operator" />,
  ];
  return (
    <Card id="events" title="Events" head={head}>
      <ol id="log" class="lines" aria-label="Events, newest first" reversed>
        {lines.map(({ id, at, kind, text }) => (
          <li key={id} data-kind={kind}>
            <time dateTime={new Date(at).toISOString()}>{`${DAY.format(at)} ${clock(at)}`}</time>
            <span class="badge">{kind}</span>
            <span>{text}</span>
          </li>
        ))}
      </ol>
    </Card>
  );
}
