/** The first pages of the held locks, of the elections by name, and of the groups. */
import type { LocksResponse } from '@nest-cluster/management/internal';
import type { JSX } from 'preact';
import { Card, cellsOf, Columns, Scroll, SearchField } from './controls.js';
import { describeWithheld } from './diagnosis.js';
import { Confirm } from './dialog.js';
import { Elections } from './election-list.js';
import { counted, describeCount, duration, named } from './format.js';
import { usePage } from './page-state.js';
import { parameterOf } from './route.js';
import { useQuery } from './use-query.js';

export function LocksView(): JSX.Element {
  return (
    <>
      <Locks />
      <div class="columns">
        <Elections />
        <Groups />
      </div>
    </>
  );
}

function Locks(): JSX.Element {
  const { api, now } = usePage();
  const prefix = parameterOf('prefix');
  const { data, error } = useQuery(prefix, () => api.locks(prefix));
  const { locks = [], total = 0, withheld = [] } = data ?? {};
  const none = withheld.length > 0 ? 'No holder is known.' : `No ${prefix && 'such '}lock is held.`;
  const head = [
    <p id="lock-count" class="small grow" role="status">
      {error ?? (data && (total === 0 ? none : describeCount(total, locks.length, 'lock')))}
    </p>,
    <SearchField id="lock-prefix" parameter="prefix" label="Locks that begin with" hint="Filter by prefix" />,
  ];
  return (
    <Card id="locks" title="Locks" head={head}>
      {withheld.map(({ key, until }) => (
        <p class="withheld">{describeWithheld(key, until, now)}</p>
      ))}
      {total > 0 && (
        <Scroll id="lock-table" label="Table of locks">
          <table class="stacks">
            <Columns titles={['Key', 'Held by', 'Age', 'Waiting', 'Token', 'Action']} />
            <tbody id="lock-rows">
              {locks.map((lock) => (
                <LockRow key={`${lock.token} ${lock.key}`} lock={lock} />
              ))}
            </tbody>
          </table>
        </Scroll>
      )}
    </Card>
  );
}

function LockRow({ lock }: { readonly lock: LocksResponse['locks'][number] }): JSX.Element {
  const page = usePage();
  const { key, holder, ageMs, waiting, token } = lock;
  const question = {
    title: `Release ${key}?`,
    text: [
      `${holder} loses the lock, and the next call gets it at once.`,
      'Work that ignores its signal and its fencing token may then run beside the next holder.',
    ],
    confirm: 'Release',
    act: () => page.attempt(`${key} was released`, () => page.api.releaseLock(key, token)),
  };
  return (
    <tr>
      <th scope="row">{key}</th>
      {cellsOf({ 'Held by': holder, Age: duration(ageMs), Waiting: waiting ?? '?', Token: token })}
      <td class="changes">
        <Confirm class="danger" aria-label={`Release ${key}`} question={question}>
          Release…
        </Confirm>
      </td>
    </tr>
  );
}

function Groups(): JSX.Element {
  const { data, error } = useQuery('groups', usePage().api.groups);
  const count =
    data &&
    (data.total === 0 ? 'No group has members.' : describeCount(data.total, data.groups.length, 'group'));
  return (
    <Card id="groups" title="Groups">
      <p id="group-count" class="small" role="status">
        {error ?? count}
      </p>
      <ul class="lines" id="group-list">
        {data?.groups.map(({ group, size, nodes }) => (
          <li key={group}>
            {group}: {counted(size, 'member')} on {named(nodes)}
          </li>
        ))}
      </ul>
    </Card>
  );
}
