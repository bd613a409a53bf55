/** Export and import of the store, with their progress. The result stays on the page. */
import { CallError, saveFile, type Api } from './api.js';
import { ask } from './dialog.js';
import { field, part, setText, show } from './dom.js';
import { bytes, counted } from './format.js';

const POLL_MS = 400;
const LINE_END = 10;
const BROKEN = 'the download broke off, and no file was saved';

export class Backup {
  private isBusy = false;

  constructor(
    private readonly api: Api,
    private readonly imported: () => void,
  ) {
    const chooser = field('import-file');
    part('export').addEventListener('click', () => void this.run('Export', () => this.export()));
    part('import').addEventListener('click', () => this.isBusy || chooser.click());
    chooser.addEventListener('change', () => {
      const file = chooser.files?.[0];
      chooser.value = '';
      if (file) void this.run('Import', () => this.import(file));
    });
  }

  private async run(name: string, act: () => Promise<string>): Promise<void> {
    if (this.isBusy) return;
    this.isBusy = true;
    setText(part('backup-status'), await act().catch((error: unknown) => `${name} failed: ${String(error)}`));
    show(part('backup-progress'), false);
    this.isBusy = false;
  }

  private async export(): Promise<string> {
    showProgress('Exporting');
    const reader = (await this.api.export()).body?.getReader();
    const chunks: BlobPart[] = [];
    let lines = 0;
    let expected: number | undefined;
    for (;;) {
      const { value } = (await reader?.read().catch(() => undefined)) ?? {};
      if (value === undefined) break;
      expected ??= Number(/"expected":(\d+)/.exec(new TextDecoder().decode(value))?.[1]);
      chunks.push(value);
      for (const byte of value) if (byte === LINE_END) lines++;
      showProgress('Exporting', lines / expected);
    }
    const file = new Blob(chunks);
    // A proxy may end a broken response like a complete one, so only the last line can tell.
    if (!/\n\{"type":"end",.*\}\n$/.test(await file.slice(-200).text())) throw new CallError(0, BROKEN);
    saveFile(file, `cluster-export-${new Date().toISOString().slice(0, 10)}.jsonl`);
    return `Exported ${counted(lines - 2, 'item')}, ${bytes(file.size)}`;
  }

  private async import(file: File): Promise<string> {
    const replaces = field('import-replace').checked;
    const text = [
      'The file is verified first. Then its keys, jobs and schedules are written on every node.',
      replaces ? 'Those that exist are replaced. This cannot be undone.' : 'Those that exist are kept.',
    ];
    if (!(await ask({ title: `Import ${file.name}?`, text, confirm: 'Import', isHarmless: !replaces })))
      return '';
    showProgress('Uploading');
    // The import itself reports a node that is gone.
    const timer = setInterval(() => void this.follow(file).catch(() => undefined), POLL_MS);
    try {
      const { total, written, kept, expired } = await this.api.import(file, replaces ? 'replace' : 'keep');
      return `Imported ${counted(total, 'item')}: ${written} written, ${kept} kept, ${expired} expired`;
    } finally {
      clearInterval(timer);
      this.imported();
    }
  }

  private async follow(file: File): Promise<void> {
    const { state, total, written, kept, expired, bytes: received } = await this.api.importProgress();
    if (!this.isBusy) return;
    if (state === 'receiving') showProgress('Uploading', received / file.size);
    if (state === 'verifying') showProgress('Verifying');
    if (state === 'writing')
      showProgress(`Writing ${counted(total, 'item')}`, (written + kept + expired) / total);
  }
}

function showProgress(step: string, share = NaN): void {
  const bar = part('backup-progress');
  if (Number.isFinite(share)) bar.setAttribute('value', String(share));
  else bar.removeAttribute('value');
  show(bar, true);
  setText(part('backup-status'), `${step}…`);
}
