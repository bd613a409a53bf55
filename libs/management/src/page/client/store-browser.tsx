/** The keys of the store as folders, which end with a colon or a slash. The list follows the writes. */
import type { KeyPage } from '@nest-cluster/management/internal';
import type { Api } from './api.js';
import { ask } from './dialog.js';
import { arrange, button, element, part, setText, show } from './dom.js';
import { counted } from './format.js';
import { KeyEditor } from './key-editor.js';
import { addressOf, bindField, currentView, parameterOf, setParameters } from './route.js';
import { attempt, showToast } from './toast.js';
import type { StreamedEvent } from './event-source.js';

/** Minimum time between two updates, in milliseconds. */
const REFRESH_MS = 1_500;
/** Number of keys per page. With more than one page, changes do not reorder the list. */
const PAGE = 100;

/** A key, or a folder with the number of its keys. */
interface Row {
  readonly name: string;
  readonly total?: number;
}

export class StoreBrowser {
  private readonly editor: KeyEditor;
  private rows: readonly Row[] = [];
  private cursor: string | null = null;
  /** Undefined while the list must be read again. */
  private prefix: string | undefined;
  private openKey = '';
  private refreshing: number | undefined;
  private round = 0;

  constructor(private readonly api: Api) {
    this.editor = new KeyEditor(api, () => this.showEdited());
    bindField('prefix', 'store', 'prefix');
    part('prefix-form').addEventListener('submit', (event) => {
      event.preventDefault();
      void this.load();
    });
    part('more').addEventListener('click', () => void this.more());
    part('new-key').addEventListener('click', () => {
      setParameters({ key: '' });
      this.editor.create(parameterOf('prefix'));
    });
    part('purge').addEventListener('click', () => void this.purge());
  }

  /** Shows the prefix and the key of the address. */
  followRoute(isReady: boolean): void {
    if (!isReady) {
      this.prefix = undefined;
      return setText(part('key-count'), 'This node does not have the store');
    }
    if (parameterOf('prefix') !== this.prefix) void this.load();
    const key = parameterOf('key');
    if (key === this.openKey) return;
    this.openKey = key;
    if (key === '' || this.api.isReadOnly) this.editor.close();
    else if (key !== this.editor.key) void this.editor.open(key);
    this.markOpenKey();
  }

  private forgetList(): void {
    this.prefix = undefined;
  }

  /** Events were missed. */
  readAgain(): void {
    this.forgetList();
    void this.editor.refresh();
  }

  async load(): Promise<void> {
    clearTimeout(this.refreshing);
    this.refreshing = undefined;
    if (currentView() !== 'store') return this.forgetList();
    const prefix = (this.prefix = parameterOf('prefix'));
    const round = ++this.round;
    try {
      const page = await this.api.keys(prefix, null);
      if (round === this.round) this.drawPage(prefix, [], page);
    } catch (error) {
      this.forgetList();
      setText(part('key-count'), String(error));
    }
  }

  changed(event: StreamedEvent): void {
    const { key } = event;
    if (typeof key !== 'string') return;
    this.editor.told(key, event);
    if (key.startsWith(this.prefix ?? '') && this.rows.length <= PAGE)
      this.refreshing ??= setTimeout(() => void this.load(), REFRESH_MS);
  }

  private showEdited(): void {
    const { key = '' } = this.editor;
    if (key !== this.openKey && currentView() === 'store')
      setParameters({ prefix: foldersOf(key).join(''), key });
    void this.load();
  }

  private async more(): Promise<void> {
    clearTimeout(this.refreshing);
    this.refreshing = undefined;
    const prefix = parameterOf('prefix');
    const { rows, cursor } = this;
    const round = ++this.round;
    try {
      const page = await this.api.keys(prefix, cursor);
      if (round === this.round) this.drawPage(prefix, rows, page);
    } catch (error) {
      showToast(String(error), 'failed');
    }
  }

  private drawPage(
    prefix: string,
    earlier: readonly Row[],
    { keys, folders = [], cursor, total }: KeyPage,
  ): void {
    this.rows = [
      ...earlier,
      ...folders.map((folder) => ({ name: folder.prefix, total: folder.total })),
      ...keys.map((name) => ({ name })),
    ];
    this.cursor = cursor;
    const path = foldersOf(prefix);
    const start = path.join('').length;
    drawCrumbs(path);
    arrange(
      part('keys'),
      this.rows,
      ({ name }) => `${start} ${name}`,
      (row) => itemOf(row, start),
      (item, row) =>
        row.total &&
        item.lastElementChild &&
        setText(item.lastElementChild, `${counted(row.total, 'key')} ›`),
    );
    this.markOpenKey();
    const shown = this.rows.reduce((sum, row) => sum + (row.total ?? 1), 0);
    setText(
      part('key-count'),
      total === 0 ? 'No keys' : counted(total, 'key') + (cursor === null ? '' : `, ${shown} shown`),
    );
    show(part('more'), cursor !== null);
  }

  private markOpenKey(): void {
    for (const each of part('keys').querySelectorAll('.key'))
      each.setAttribute('aria-pressed', String(each.getAttribute('aria-label') === this.openKey));
  }

  private async purge(): Promise<void> {
    const text = ['Every key is deleted, whatever its prefix, on every node. This cannot be undone.'];
    if (!(await ask({ title: 'Delete every key?', text, confirm: 'Delete every key' }))) return;
    await attempt('every key was deleted', () => this.api.purge());
    void this.load();
  }
}

function foldersOf(key: string): string[] {
  return key.match(/[^:/]*[:/]/gy) ?? [];
}

function drawCrumbs(path: readonly string[]): void {
  const crumbs = ['All keys', ...path].map((label, depth) => ({
    label,
    prefix: path.slice(0, depth).join(''),
  }));
  arrange(
    part('crumbs'),
    crumbs,
    ({ prefix }) => prefix,
    ({ label, prefix }) => element('li', {}, element('a', { href: addressOf('store', { prefix }) }, label)),
    () => undefined,
  );
}

function itemOf({ name, total }: Row, start: number): HTMLLIElement {
  const open = (): void => setParameters(total ? { prefix: name } : { key: name });
  const attributes = { class: `plain ${total ? 'folder' : 'key'}`, 'aria-label': name };
  return element(
    'li',
    {},
    button(name.slice(start) || name, open, attributes),
    element('span', { class: 'small' }),
  );
}
