/** The requests of an export and an import. Each step resolves with its result in words. */
import type { StoreImportResult } from '@nest-cluster/core';
import { CallError, saveFile, type Api } from './api.js';
import type { QuestionProps } from './dialog.js';
import { bytes, counted } from './format.js';

const POLL_MS = 400;
/** No answer, or that of a proxy. */
const UNANSWERED = [0, 502, 504];
const LINE_END = 10;
const BROKEN = 'the download broke off, and no file was saved';

export type ShowProgress = (step: string, share?: number) => void;

interface Upload {
  readonly file: File;
  readonly query: Readonly<Record<string, string>>;
}

export interface ImportPlan extends Upload {
  readonly writes: number;
  readonly question: Omit<QuestionProps, 'act'>;
}

export async function exportStore(api: Api, prefix: string, showProgress: ShowProgress): Promise<string> {
  showProgress('Exporting');
  const reader = (await api.export(prefix)).body?.getReader();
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

export async function planImport(
  api: Api,
  { file, query }: Upload,
  show: ShowProgress,
): Promise<ImportPlan | string> {
  const plan = await upload(api, { file, query: { ...query, dryRun: 'true' } }, show);
  const { replaced = 0, keys = [], replacedKeys = [] } = plan.dryRun ?? {};
  const found = `The file has ${counted(plan.total, 'item')}${query['prefix'] && ` with the prefix ${query['prefix']}`}.`;
  if (plan.written === 0) return `${found} There is nothing to import: ${omissionsOf(plan)}.`;
  const [list, all] = replaced > 0 ? [replacedKeys, replaced] : [keys, plan.written];
  const text = [
    found,
    `The import adds ${plan.written - replaced} and replaces ${replaced}.${replaced > 0 ? ' This cannot be undone.' : ''}`,
    plan.written < plan.total ? `It leaves out the others: ${omissionsOf(plan)}.` : '',
    list.length > 0
      ? `It ${replaced > 0 ? 'replaces' : 'adds'} these${all > list.length ? `, and ${all - list.length} more` : ''}:`
      : '',
  ];
  const question = {
    title: `Import ${file.name}?`,
    text,
    list,
    confirm: 'Import',
    isHarmless: replaced === 0,
  };
  return { file, query, writes: plan.written, question };
}

export async function importFile(api: Api, plan: ImportPlan, show: ShowProgress): Promise<string> {
  let written = 0;
  const result = await upload(api, plan, show, (count) => (written = count)).catch((error: unknown) => {
    // Any other error is from the node, and says how far it came.
    if (!(error instanceof CallError && UNANSWERED.includes(error.status))) throw error;
    throw new CallError(
      0,
      `${error.message}. The import had written at least ${written} of ${counted(plan.writes, 'item')}, and can be repeated`,
    );
  });
  return `Imported ${counted(result.total, 'item')}: ${result.written} written, ${omissionsOf(result)}`;
}

async function upload(
  api: Api,
  { file, query }: Upload,
  show: ShowProgress,
  noteWritten?: (count: number) => void,
): Promise<StoreImportResult> {
  let isOver = false;
  const follow = async (): Promise<void> => {
    const { state, total, written, kept, expired, bytes: received } = await api.importProgress();
    if (isOver) return;
    if (state === 'receiving') show('Uploading', received / file.size);
    if (state === 'verifying') show('Verifying');
    if (state !== 'writing') return;
    noteWritten?.(written);
    show(`Writing ${counted(total, 'item')}`, (written + kept + expired) / total);
  };
  show('Uploading');
  // The import itself reports a node that is gone.
  const timer = setInterval(() => void follow().catch(() => undefined), POLL_MS);
  try {
    return await api.import(file, query);
  } finally {
    isOver = true;
    clearInterval(timer);
  }
}

function omissionsOf({ kept, expired, skipped = 0 }: StoreImportResult): string {
  return `${kept} kept, ${expired} expired${skipped > 0 ? `, ${skipped} skipped as caches, sessions, rate limits or locks` : ''}`;
}
