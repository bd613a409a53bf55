/** The keys of the store by prefix, in pages. Updated automatically. */
import type { Api } from './api.js';
import { ask } from './dialog.js';
import { arrange, button, element, field, part, setText, show } from './dom.js';
import { counted } from './format.js';
import { KeyEditor } from './key-editor.js';
import { attempt, showToast } from './toast.js';
import type { StreamedEvent } from './event-source.js';

/** Minimum time between two updates, in milliseconds. */
const REFRESH_MS = 1_500;
/** Delay between a change of the prefix and the search, in milliseconds. */
const TYPING_MS = 250;
/** Number of keys per page. With more than one page, changes do not reorder the list. */
const PAGE = 100;

export class StoreBrowser {
  private readonly editor: KeyEditor;
  private keys: readonly string[] = [];
  private cursor: string | null = null;
  private total = 0;
  private refreshing: number | undefined;
  private round = 0;
  private isReady = false;

  constructor(private readonly api: Api) {
    this.editor = new KeyEditor(api, () => void this.load());
    part('prefix-form').addEventListener('submit', (event) => {
      event.preventDefault();
      void this.load();
    });
    field('prefix').addEventListener('input', () => {
      // An update after a write may be pending, and is due later.
      clearTimeout(this.refreshing);
      this.refreshing = setTimeout(() => void this.load(), TYPING_MS);
    });
    part('more').addEventListener('click', () => void this.more());
    part('new-key').addEventListener('click', () => this.editor.create(field('prefix').value));
    part('purge').addEventListener('click', () => void this.purge());
  }

  /** Whether the node that served this page has the store. */
  setReady(isReady: boolean): void {
    if (isReady === this.isReady) return;
    this.isReady = isReady;
    if (isReady) void this.load();
    else setText(part('key-count'), 'This node does not have the store');
  }

  async load(): Promise<void> {
    clearTimeout(this.refreshing);
    this.refreshing = undefined;
    if (!this.isReady) return;
    const round = ++this.round;
    try {
      const { keys, cursor, total } = await this.api.keys(field('prefix').value, null);
      // A later request was sent meanwhile.
      if (round !== this.round) return;
      this.keys = keys;
      this.cursor = cursor;
      this.total = total;
      this.draw();
    } catch (error) {
      setText(part('key-count'), String(error));
    }
  }

  changed(event: StreamedEvent): void {
    const { key } = event;
    if (typeof key !== 'string') return;
    this.editor.told(key, event);
    if (key.startsWith(field('prefix').value) && this.keys.length <= PAGE)
      this.refreshing ??= setTimeout(() => void this.load(), REFRESH_MS);
  }

  private async more(): Promise<void> {
    try {
      const { keys, cursor, total } = await this.api.keys(field('prefix').value, this.cursor);
      this.keys = [...this.keys, ...keys];
      this.cursor = cursor;
      this.total = total;
      this.draw();
    } catch (error) {
      showToast(String(error), 'failed');
    }
  }

  private draw(): void {
    arrange(
      part('keys'),
      this.keys,
      (key) => key,
      (key) =>
        element(
          'li',
          {},
          button(key, () => this.open(key), { class: 'plain key' }),
        ),
      (item, key) =>
        item.querySelector('button')?.setAttribute('aria-pressed', String(key === this.editor.key)),
    );
    const shown = this.keys.length < this.total ? `, ${this.keys.length} shown` : '';
    setText(part('key-count'), this.total === 0 ? 'No keys' : `${counted(this.total, 'key')}${shown}`);
    show(part('more'), this.cursor !== null);
  }

  private async open(key: string): Promise<void> {
    await this.editor.open(key);
    this.draw();
  }

  private async purge(): Promise<void> {
    const text = ['Every key is deleted, on every node. This cannot be undone.'];
    if (!(await ask({ title: 'Delete every key?', text, confirm: 'Delete every key' }))) return;
    await attempt('every key was deleted', () => this.api.purge());
    void this.load();
  }
}
