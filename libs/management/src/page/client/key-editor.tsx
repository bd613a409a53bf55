/** Editor for one key: reads, writes and deletes its value as JSON with types, and shows changes by others. */
import type { EntryResponse } from '@nest-cluster/management/internal';
import { CallError, type Api } from './api.js';
import { ask } from './dialog.js';
import { field, menu, part, setText, show } from './dom.js';
import { clock } from './format.js';
import { attempt, showToast } from './toast.js';
import type { StreamedEvent } from './event-source.js';

const ABSENT = 'absent';
const CONFLICT = 412;

export class KeyEditor {
  key: string | undefined;
  /** The last value that was read or written, to detect edits. */
  private held = '';
  /** The digest of that value. The node refuses to replace any other. */
  private seen = ABSENT;
  /** The time to live that was last shown. Unless the user changes it, saving keeps the expiry. */
  private heldTtl = '';
  /** What was stored while the user was editing. */
  private newer: EntryResponse | undefined;
  /** The last event about the key, in words. */
  private lastChange = '';
  private unreadChanges = 0;
  private isSaving = false;

  constructor(
    private readonly api: Api,
    private readonly changed: () => void,
  ) {
    part('editor').addEventListener('submit', (event) => {
      event.preventDefault();
      if (!this.isSaving) void this.save();
    });
    part('delete-key').addEventListener('click', () => void this.remove());
    part('reload-key').addEventListener('click', () => {
      this.text.focus();
      if (this.newer) this.take(this.newer);
    });
  }

  create(prefix: string): void {
    this.key = undefined;
    this.show(prefix, true);
    field('key').focus();
  }

  close(): void {
    this.key = undefined;
    show(part('editor'), false);
    show(part('editor-hint'), true);
  }

  async open(key: string): Promise<void> {
    this.key = key;
    this.show(key, false);
    part('editor-key').focus();
    await this.refresh();
  }

  /** Shows a change of the open key. */
  told(key: string, event: StreamedEvent): void {
    if (key !== this.key) return;
    const verb =
      event.type === 'storeWritten' ? 'Changed' : event['reason'] === 'expired' ? 'Expired' : 'Deleted';
    this.lastChange = `${verb} at ${clock(event.at)} by ${String(event['node'])}`;
    if (event.type === 'storeWritten') void this.refresh();
    else this.showGone(this.lastChange);
  }

  /** Reads the open key again, and keeps what the user has typed. A key that changes often causes one request at a time. */
  async refresh(): Promise<void> {
    if (this.unreadChanges++ > 0) return;
    for (let { key } = this; key !== undefined; { key } = this) {
      const changes = this.unreadChanges;
      await this.read(key);
      if (changes === this.unreadChanges) break;
    }
    this.unreadChanges = 0;
  }

  private async read(key: string): Promise<void> {
    const { seen, lastChange } = this;
    const entry = await this.api.entry(key).catch((error: CallError) => error);
    // If a save has ended meanwhile, this may be the value from before it.
    if (key !== this.key || seen !== this.seen) return;
    if (entry instanceof Error)
      return entry.status === 404 ? this.showGone(lastChange) : this.note(String(entry));
    this.holdTtl(entry.ttl);
    if (entry.digest === seen) this.showNewer(undefined);
    else if (this.text.value === this.held) this.hold(entry);
    else this.showNewer(entry);
    this.note(this.newer ? `${lastChange || 'Changed'}, while you were editing` : lastChange);
  }

  private showGone(lastChange: string): void {
    this.seen = ABSENT;
    this.heldTtl = '';
    setText(part('editor-expiry'), '');
    this.showNewer(undefined);
    this.note(/^(Expired|Deleted)/.test(lastChange) ? lastChange : 'This key is gone');
  }

  private async save(): Promise<void> {
    const { key: open, seen } = this;
    const key = open ?? field('key').value;
    const json = compact(this.text.value);
    if (key === '') return showToast('the key is missing', 'failed');
    if (json === undefined) return showToast('the value is not JSON; text needs quotes', 'failed');
    const typed = field('ttl').value;
    const ttl = typed !== '' && typed === this.heldTtl ? undefined : typed;
    this.isSaving = true;
    try {
      const entry = await this.api.write(key, json, { ttl, ack: menu('ack').value, seen });
      showToast(`${key} was written`);
      if (open === this.key) this.take(entry);
    } catch (error) {
      showToast(String(error), 'failed');
      if (error instanceof CallError && error.status === CONFLICT) await this.showConflict(key, open);
    }
    this.isSaving = false;
  }

  private async showConflict(key: string, open: string | undefined): Promise<void> {
    const entry = await this.api.entry(key).catch(() => undefined);
    if (open !== this.key) return;
    if (entry === undefined) return this.refresh();
    this.showNewer(entry);
    this.note(open === undefined ? 'This key exists, with this value' : 'The key has this value now');
  }

  private async remove(): Promise<void> {
    const { key } = this;
    if (key === undefined) return;
    const question = { title: `Delete ${key}?`, text: ['It is deleted on every node.'], confirm: 'Delete' };
    if (!(await ask(question))) return;
    if (await attempt(`${key} was deleted`, () => this.api.remove(key))) this.changed();
  }

  /** Replaces all that the user has typed. */
  private take(entry: EntryResponse): void {
    this.key = entry.key;
    this.show(entry.key, false);
    this.hold(entry);
    this.holdTtl(entry.ttl);
    this.changed();
  }

  private show(key: string, isNew: boolean): void {
    show(part('editor'), true);
    show(part('editor-hint'), false);
    show(part('key-field'), isNew);
    show(part('editor-key'), !isNew);
    show(part('delete-key'), !isNew);
    field('key').value = key;
    setText(part('editor-key'), key);
    this.text.value = this.held = field('ttl').value = this.heldTtl = this.lastChange = '';
    this.seen = ABSENT;
    setText(part('editor-expiry'), '');
    this.showNewer(undefined);
    this.note('');
  }

  private hold(entry: EntryResponse): void {
    this.text.value = this.held = textOf(entry);
    this.seen = entry.digest ?? ABSENT;
    this.showNewer(undefined);
  }

  private showNewer(entry: EntryResponse | undefined): void {
    this.newer = entry;
    setText(part('newer-value'), entry ? textOf(entry) : '');
    for (const id of ['newer-value', 'reload-key']) show(part(id), entry !== undefined);
  }

  private holdTtl(ttl: number | undefined): void {
    const text = String(ttl ?? '');
    if (field('ttl').value === this.heldTtl) field('ttl').value = text;
    this.heldTtl = text;
    const expiry =
      ttl === undefined ? undefined : new Date(Date.now() + ttl).toLocaleString([], { hour12: false });
    setText(
      part('editor-expiry'),
      expiry === undefined
        ? 'Does not expire.'
        : `Expires on ${expiry}. Saving keeps that, unless you change or clear the time.`,
    );
  }

  private note(text: string): void {
    setText(part('editor-note'), text);
  }

  private get text(): HTMLTextAreaElement {
    const text = part('value');
    if (!(text instanceof HTMLTextAreaElement)) throw new Error('the page has no place for the value');
    return text;
  }
}

function textOf({ value }: EntryResponse): string {
  return JSON.stringify(value, null, 2);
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
