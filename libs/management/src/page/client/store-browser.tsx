/** The keys of the store as folders, which end with a colon or a slash. The list follows the writes. */
import type { KeyPage } from '@nest-cluster/management/internal';
import type { JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { Api } from './api.js';
import { Backup } from './backup.js';
import { Button, Card, SearchField } from './controls.js';
import { Confirm } from './dialog.js';
import { counted, foldersOf } from './format.js';
import { KeyEditor } from './key-editor.js';
import type { OfCluster } from './overview.js';
import { useEntryEvents, usePage } from './page-state.js';
import { addressOf, parameterOf, setParameters } from './route.js';
import { useQuery, useStateOf } from './use-query.js';

/** Minimum time between two updates, in milliseconds. */
const REFRESH_MS = 1_500;
/** So many keys are shown at first, and so many more after each press of More. */
const PAGE = 100;
const KEYS_PER_REQUEST = 1_000;

export function StoreView({ cluster, isShown }: OfCluster & { readonly isShown: boolean }): JSX.Element {
  const page = usePage();
  const purge = {
    title: 'Delete every key?',
    text: ['Every key is deleted, whatever its prefix, on every node. This cannot be undone.'],
    confirm: 'Delete every key',
    act: () => page.attempt('every key was deleted', page.api.purge),
  };
  return (
    <div class="columns">
      {isShown && <Keys isReady={cluster.store.ready} />}
      <div class="column">
        <Card id="entry" title="Entry">
          {page.isReadOnly ? (
            <p class="small">
              The read-only token shows the names of keys, but not their values. It shows only a hash of each
              key of a cache.
            </p>
          ) : (
            <KeyEditor isShown={isShown} />
          )}
        </Card>
        <Backup />
        <section tabindex={-1} class="card row changes" aria-labelledby="purge-title">
          <h2 id="purge-title" class="grow">
            Empty the whole store
          </h2>
          <Confirm id="purge" class="danger" question={purge}>
            Delete every key…
          </Confirm>
        </section>
      </div>
    </div>
  );
}

function Keys({ isReady }: { readonly isReady: boolean }): JSX.Element {
  const { api, actions } = usePage();
  const prefix = parameterOf('prefix');
  const [wanted, setWanted] = useStateOf(prefix, PAGE);
  const { data, error, reload } = useQuery(
    isReady ? prefix : undefined,
    () => readKeys(api, prefix, wanted),
    { isOfStore: true },
  );
  useLayoutEffect(() => data && reload(), [wanted, actions]);
  const refresh = useRef<number>(undefined);
  useEntryEvents(({ key }) => {
    if (typeof key !== 'string' || !key.startsWith(prefix)) return;
    refresh.current ??= setTimeout(
      () => {
        refresh.current = undefined;
        reload();
      },
      REFRESH_MS * Math.ceil(wanted / KEYS_PER_REQUEST),
    );
  });
  const { keys = [], folders = [], cursor, total } = data ?? {};
  const path = foldersOf(prefix);
  const labelOf = (name: string): string => name.slice(path.join('').length) || name;
  const shown = folders.reduce((sum, folder) => sum + folder.total, keys.length);
  const count = total === 0 ? 'No keys' : total && counted(total, 'key') + (cursor ? `, ${shown} shown` : '');
  const submit = (event: Event): void => {
    event.preventDefault();
    reload();
  };
  const head = [
    <p id="key-count" class="small grow" role="status">
      {isReady ? (error ?? count) : 'This node does not have the store'}
    </p>,
    <Button id="new-key" class="changes" act={() => setParameters({ key: '', new: 'true' })}>
      New key
    </Button>,
  ];
  return (
    <Card id="store" title="Keys" head={head}>
      <form role="search" class="row" onSubmit={submit}>
        <SearchField
          id="prefix"
          parameter="prefix"
          label="Keys that begin with"
          hint="Keys that begin with…"
          isPlain
        />
        <button type="submit">Show</button>
      </form>
      <ol id="crumbs" aria-label="Path">
        {['All keys', ...path].map((label, depth) => (
          <li>
            <a href={addressOf('store', { prefix: path.slice(0, depth).join('') })}>{label}</a>
          </li>
        ))}
      </ol>
      <ul id="keys" class="keys">
        {folders.map((folder) => (
          <li key={folder.prefix}>
            <Button
              class="plain folder"
              aria-label={folder.prefix}
              act={() => setParameters({ prefix: folder.prefix })}
            >
              {labelOf(folder.prefix)}
            </Button>
            <span class="small">{counted(folder.total, 'key')} ›</span>
          </li>
        ))}
        {keys.map((key) => (
          <li key={key}>
            <Button
              class="plain key"
              aria-label={key}
              aria-pressed={key === parameterOf('key')}
              act={() => setParameters({ key, new: '' })}
            >
              {labelOf(key)}
            </Button>
          </li>
        ))}
      </ul>
      {cursor && (
        <Button id="more" act={() => setWanted(wanted + PAGE)}>
          More
        </Button>
      )}
    </Card>
  );
}

async function readKeys(api: Api, prefix: string, wanted: number, cursor = ''): Promise<KeyPage> {
  const page = await api.keys({
    prefix,
    cursor,
    separators: ':/',
    limit: String(Math.min(wanted, KEYS_PER_REQUEST)),
  });
  if (page.cursor === null || wanted <= KEYS_PER_REQUEST) return page;
  const rest = await readKeys(api, prefix, wanted - KEYS_PER_REQUEST, page.cursor);
  return {
    ...rest,
    keys: [...page.keys, ...rest.keys],
    folders: [...(page.folders ?? []), ...(rest.folders ?? [])],
  };
}
