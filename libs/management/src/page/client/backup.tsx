/** Export and import of the store, with their progress. The result stays on the page. */
import type { StoreImportResult } from '@nest-cluster/core';
import { CallError, saveFile, type Api } from './api.js';
import { ask } from './dialog.js';
import { field, part, setText, show } from './dom.js';
import { bytes, counted } from './format.js';

const POLL_MS = 400;
/** No answer, or that of a proxy. */
const UNANSWERED = [0, 502, 504];
const LINE_END = 10;
const BROKEN = 'the download broke off, and no file was saved';

export class Backup {
  private isBusy = false;
  /** As the node has last reported it. */
  private written = 0;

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
    setText(
      part('backup-status'),
      await act().catch(
        (error: unknown) =>
          `${name} failed: ${String(error).replace(/import it with the option acceptEdits.*/, 'choose “Accept an edited file”')}`,
      ),
    );
    show(part('backup-progress'), false);
    this.isBusy = false;
  }

  private async export(): Promise<string> {
    showProgress('Exporting');
    const prefix = field('backup-prefix').value;
    const reader = (await this.api.export(prefix)).body?.getReader();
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
    if (!/\n\{"type":"end",.*\}\n$/.test(await file.slice(-300).text())) throw new CallError(0, BROKEN);
    const scope = prefix && `prefix-${prefix.slice(0, 40).replaceAll(/[^\w.-]/g, '_')}-`;
    saveFile(file, `cluster-export-${scope}${new Date().toISOString().slice(0, 10)}.jsonl`);
    return `Exported ${counted(lines - 2, 'item')}, ${bytes(file.size)}`;
  }

  private async import(file: File): Promise<string> {
    const prefix = field('backup-prefix').value;
    const query = {
      prefix,
      existing: field('import-replace').checked ? 'replace' : 'keep',
      acceptEdits: String(field('import-edits').checked),
    };
    const plan = await this.upload(file, { ...query, dryRun: 'true' });
    const { replaced = 0, keys = [], replacedKeys = [] } = plan.dryRun ?? {};
    const found = `The file has ${counted(plan.total, 'item')}${prefix && ` with the prefix ${prefix}`}.`;
    if (plan.written + plan.kept === 0) return `${found} There is nothing to import: ${omissionsOf(plan)}.`;
    const text = [
      found,
      `The import adds ${plan.written - replaced} and replaces ${replaced}.${replaced > 0 ? ' This cannot be undone.' : ''}`,
      `It leaves out the others: ${omissionsOf(plan)}.`,
    ].slice(0, plan.written < plan.total ? 3 : 2);
    const [list, all] = replaced > 0 ? [replacedKeys, replaced] : [keys, plan.written];
    text.push(
      `It ${replaced > 0 ? 'replaces' : 'adds'} these${all > list.length ? `, and ${all - list.length} more` : ''}:`,
    );
    if (
      !(await ask({
        title: `Import ${file.name}?`,
        text,
        list,
        confirm: 'Import',
        isHarmless: replaced === 0,
      }))
    )
      return '';
    this.written = 0;
    const result = await this.upload(file, query)
      .catch((error: unknown) => {
        // Any other error is from the node, and says how far it came.
        if (!(error instanceof CallError && UNANSWERED.includes(error.status))) throw error;
        throw new CallError(
          0,
          `${error.message}. The import had written at least ${this.written} of ${counted(plan.written, 'item')}, and can be repeated`,
        );
      })
      .finally(this.imported);
    return `Imported ${counted(result.total, 'item')}: ${result.written} written, ${omissionsOf(result)}`;
  }

  private async upload(file: File, query: Record<string, string>): Promise<StoreImportResult> {
    showProgress('Uploading');
    // The import itself reports a node that is gone.
    const timer = setInterval(() => void this.follow(file).catch(() => undefined), POLL_MS);
    try {
      return await this.api.import(file, query);
    } finally {
      clearInterval(timer);
    }
  }

  private async follow(file: File): Promise<void> {
    const { state, total, written, kept, expired, bytes: received } = await this.api.importProgress();
    if (!this.isBusy) return;
    if (state === 'receiving') showProgress('Uploading', received / file.size);
    if (state === 'verifying') showProgress('Verifying');
    if (state !== 'writing') return;
    this.written = written;
    showProgress(`Writing ${counted(total, 'item')}`, (written + kept + expired) / total);
  }
}

function omissionsOf({ kept, expired, skipped = 0 }: StoreImportResult): string {
  return `${kept} kept, ${expired} expired${skipped > 0 ? `, ${skipped} skipped as caches, sessions, rate limits or locks` : ''}`;
}

function showProgress(step: string, share = NaN): void {
  const bar = part('backup-progress');
  if (Number.isFinite(share)) bar.setAttribute('value', String(share));
  else bar.removeAttribute('value');
  show(bar, true);
  setText(part('backup-status'), `${step}…`);
}
