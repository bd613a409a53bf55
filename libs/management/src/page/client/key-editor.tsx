/**
 * Editor for one key: reads, writes and deletes its value as JSON with types. It follows the stored value until the operator begins a draft.
 * Save and Delete then name the value on which the draft is based, and the node refuses to replace any other.
 */
import type { EntryResponse } from '@nest-cluster/management/internal';
import type { JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { CONDITION_FAILED } from './api.js';
import { Button } from './controls.js';
import { Question } from './dialog.js';
import { dateTime, foldersOf } from './format.js';
import { usePage } from './page-state.js';
import { parameterOf, setParameters } from './route.js';
import { existing, useEntry } from './use-entry.js';
import { useStateOf } from './use-query.js';

const ABSENT = 'absent';
/** In place of a key that has no name yet. No key is empty. */
const NEW = '';

/** A field that the operator has not changed is missing. */
interface Draft {
  readonly key: string;
  readonly base: EntryResponse | undefined;
  readonly name?: string;
  readonly text?: string;
  readonly ttl?: string;
  /** The name of a new key that has turned out to exist. */
  readonly taken?: string;
}

export function KeyEditor({ isShown }: { readonly isShown: boolean }): JSX.Element {
  const [kept, setDraft] = useState<Draft>();
  const wanted = !isShown ? undefined : parameterOf('key') || (parameterOf('new') ? NEW : undefined);
  const isUnsaved = kept !== undefined && isEdited(kept);
  const key = isUnsaved ? kept.key : wanted;
  useLayoutEffect(() => setDraft((draft) => (draft?.key === key ? draft : undefined)), [key]);
  useLayoutEffect(() => {
    const ask = (event: Event): void => void (isUnsaved && event.preventDefault());
    addEventListener('beforeunload', ask);
    return () => removeEventListener('beforeunload', ask);
  }, [isUnsaved]);

  const stay = (): void => setParameters({ key: key ?? '', new: key === NEW ? 'true' : '' }, 'replaceState');
  // An address without a key does not close an unsaved edit.
  useLayoutEffect(() => void (isShown && isUnsaved && wanted === undefined && stay()));

  if (key === undefined)
    return (
      <p id="editor-hint" class="small">
        Choose a key to read or change its value.
      </p>
    );
  return (
    <>
      <Form open={key} draft={kept?.key === key ? kept : undefined} setDraft={setDraft} />
      {wanted !== undefined && wanted !== key && (
        <Question
          title="Drop the unsaved edit?"
          text={[`What you have typed for ${key || 'the new key'} is not saved.`]}
          confirm="Drop it"
          act={() => setDraft(undefined)}
          close={(isConfirmed) => isConfirmed || stay()}
        />
      )}
    </>
  );
}

interface FormProps {
  readonly open: string;
  readonly draft: Draft | undefined;
  readonly setDraft: (change: (draft: Draft | undefined) => Draft | undefined) => void;
}

function Form({ open, draft, setDraft }: FormProps): JSX.Element {
  const page = usePage();
  const { data: stored, error, replace, reload } = useEntry(open || draft?.taken);
  const [isDeleting, setDeleting] = useStateOf(open, false);
  const isSaving = useRef(false);
  const form = useRef<HTMLFormElement>(null);
  const focus = (selector: string): void => form.current?.querySelector<HTMLElement>(selector)?.focus();
  useLayoutEffect(() => focus('#key, #editor-key'), [open]);

  const shown: Draft = draft ?? { key: open, base: stored?.last };
  const { name = open || parameterOf('prefix'), text = textOf(shown.base) } = shown;
  const { entry } = stored ?? {};
  const isLoading = open !== NEW && stored === undefined;
  const seen = (entry && shown.base?.digest) ?? ABSENT;
  const newer = entry?.digest === shown.base?.digest ? undefined : entry;
  const storedTtl = open === NEW ? '' : String(entry?.ttl ?? '');
  const conflict =
    open === NEW
      ? 'This key exists, with this value'
      : `${stored?.change || 'Changed'}, while you were editing`;
  const edit = (change: Partial<Draft>): void => {
    const next = { ...shown, ...change };
    setDraft(() => (isEdited(next) || newer ? next : undefined));
  };
  /** What the operator has typed during a save stays. */
  const take = (taken: EntryResponse, typed: Draft | undefined): void => {
    setDraft((now) =>
      now === typed
        ? undefined
        : now?.key === open
          ? { ...now, key: taken.key, base: taken, name: undefined }
          : now,
    );
    if (open !== NEW) replace(existing(taken));
    else if (parameterOf('new'))
      setParameters({ prefix: foldersOf(taken.key).join(''), key: taken.key, new: '' }, 'replaceState');
  };

  const save = async (event: Event): Promise<void> => {
    event.preventDefault();
    const json = compact(text);
    if (isSaving.current || isLoading) return;
    if (name === '') return page.showToast('the key is missing', 'failed');
    if (json === undefined) return page.showToast('the value is not JSON; text needs quotes', 'failed');
    const ack = form.current?.querySelector('select')?.value ?? 'quorum';
    const life: Record<string, string> =
      shown.ttl === undefined && storedTtl ? { keepTtl: 'true' } : { ttl: shown.ttl ?? '' };
    isSaving.current = true;
    const refusal = await page.attempt(`${name} was written`, async () =>
      take(await page.api.write(name, json, { ack, seen, ...life }), draft),
    );
    isSaving.current = false;
    if (refusal) reload();
    if (refusal?.status === CONDITION_FAILED)
      setDraft((now = shown) => (now.key === open ? { ...now, taken: name } : now));
  };
  const askToDelete = (): void => {
    setDraft(() => shown);
    setDeleting(true);
  };
  const remove = async (): Promise<void> => {
    const refusal = await page.attempt(`${open} was deleted`, () => page.api.remove(open, seen));
    if (refusal) reload();
    else setDraft((now) => (now?.key === open ? undefined : now));
  };
  const endQuestion = (isConfirmed: boolean): void => {
    setDeleting(false);
    if (!isConfirmed) edit({});
  };

  return (
    <form id="editor" aria-label="Key" ref={form} onSubmit={(event) => void save(event)}>
      {open === NEW ? (
        <div id="key-field">
          <label for="key">Key</label>
          <input
            id="key"
            autocomplete="off"
            spellcheck={false}
            value={name}
            onInput={({ currentTarget }) => edit({ name: currentTarget.value, taken: undefined })}
          />
        </div>
      ) : (
        <h3 id="editor-key" tabindex={-1}>
          {open}
        </h3>
      )}
      <label for="value">Value, as JSON</label>
      <textarea
        id="value"
        rows={10}
        spellcheck={false}
        readOnly={isLoading}
        value={text}
        onInput={({ currentTarget }) => edit({ text: currentTarget.value })}
      />
      <p>
        <span id="editor-note" role="status">
          {error ?? (newer ? conflict : open && stored?.change)}
        </span>{' '}
        {newer && (
          <Button id="reload-key" act={() => [focus('#value'), take(newer, draft)]}>
            Take the new value
          </Button>
        )}
      </p>
      {newer && (
        <pre id="newer-value" tabindex={0} role="group" aria-label="The stored value">
          {textOf(newer)}
        </pre>
      )}
      <div class="fields">
        <div>
          <label for="ttl">Expires after (ms)</label>
          <input
            id="ttl"
            aria-describedby="editor-expiry"
            inputmode="numeric"
            pattern="[0-9]*"
            size={8}
            autocomplete="off"
            readOnly={isLoading}
            value={shown.ttl ?? storedTtl}
            onInput={({ currentTarget: { value } }) => edit({ ttl: value === storedTtl ? undefined : value })}
          />
        </div>
        <div class="of-mesh of-own-store">
          <label for="ack">Acknowledged by</label>
          <select id="ack">
            {['quorum', 'all', 'local'].map((level) => (
              <option>{level}</option>
            ))}
          </select>
        </div>
      </div>
      <p id="editor-expiry" class="small">
        {open &&
          stored?.entry &&
          (stored.entry.ttl === undefined
            ? 'Does not expire.'
            : `Expires on ${dateTime(stored.readAt + stored.entry.ttl)}. Saving keeps that, unless you change or clear the time.`)}
      </p>
      <div class="actions">
        <button type="submit" class="primary" disabled={isLoading}>
          Save
        </button>
        {open !== NEW && (
          <Button id="delete-key" class="danger" disabled={isLoading} act={askToDelete}>
            Delete…
          </Button>
        )}
      </div>
      {isDeleting && (
        <Question
          title={`Delete ${open}?`}
          confirm="Delete"
          act={remove}
          close={endQuestion}
          text={[
            newer
              ? 'It has changed since it was shown, so the node will refuse. Take the new value first.'
              : 'It is deleted on every node.',
            isEdited(shown) ? 'Your unsaved edit is dropped.' : '',
          ]}
        />
      )}
    </form>
  );
}

function isEdited({ base, name, text, ttl }: Draft): boolean {
  return name !== undefined || ttl !== undefined || (text !== undefined && text !== textOf(base));
}

function textOf(entry: EntryResponse | undefined): string {
  return entry ? JSON.stringify(entry.value, null, 2) : '';
}

/** The JSON without its indentation; undefined for another text. The numbers stay as they were typed, so that the node can judge them. */
function compact(text: string): string | undefined {
  try {
    JSON.parse(text);
  } catch {
    return undefined;
  }
  // A string of JSON has no line break.
  return text.replaceAll(/^[ \t]+/gm, '');
}
