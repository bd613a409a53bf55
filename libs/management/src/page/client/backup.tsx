/** Export and import of the store, with their progress. The result stays on the page. */
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { exportStore, importFile, planImport, type ImportPlan, type ShowProgress } from './backup-steps.js';
import { Button, Card } from './controls.js';
import { Question } from './dialog.js';
import { usePage } from './page-state.js';

export function Backup(): JSX.Element {
  const page = usePage();
  const { api } = page;
  const [prefix, setPrefix] = useState('');
  const [replaces, setReplaces] = useState(false);
  const [acceptsEdits, setAcceptsEdits] = useState(false);
  /** `share` is set while a step is under way, and is `NaN` if its progress is unknown. */
  const [{ text, share, plan }, setStatus] = useState<{
    readonly text?: string;
    readonly share?: number;
    readonly plan?: ImportPlan;
  }>({});
  const chooser = useRef<HTMLInputElement>(null);
  const isBusy = share !== undefined;
  const show: ShowProgress = (step, done = NaN) => setStatus({ text: `${step}…`, share: done });
  const run = async (name: string, step: Promise<string | ImportPlan>): Promise<void> => {
    const result = await step.catch(
      (error: unknown) =>
        `${name} failed: ${String(error).replace(/import it with the option acceptEdits.*/, 'choose “Accept an edited file”')}`,
    );
    setStatus(typeof result === 'string' ? { text: result } : { plan: result });
    page.readAgain();
  };
  const choose = (input: HTMLInputElement): void => {
    const file = input.files?.[0];
    input.value = '';
    const query = { prefix, existing: replaces ? 'replace' : 'keep', acceptEdits: String(acceptsEdits) };
    if (file) void run('Import', planImport(api, { file, query }, show));
  };
  return (
    <Card id="backup" title="Backup" class="changes">
      <p class="small">
        Caches, web sessions, rate limits and locks are left out. An import shows what it would change before
        it writes.
      </p>
      <div class="fields">
        <div>
          <label for="backup-prefix">Only this prefix</label>
          <input
            id="backup-prefix"
            placeholder="Everything"
            autocomplete="off"
            spellcheck={false}
            value={prefix}
            onInput={({ currentTarget }) => setPrefix(currentTarget.value)}
          />
        </div>
      </div>
      <div class="actions">
        <label>
          <input
            type="checkbox"
            id="import-replace"
            checked={replaces}
            onChange={() => setReplaces(!replaces)}
          />{' '}
          Import replaces what exists
        </label>
        <label>
          <input
            type="checkbox"
            id="import-edits"
            checked={acceptsEdits}
            onChange={() => setAcceptsEdits(!acceptsEdits)}
          />{' '}
          Accept an edited file
        </label>
      </div>
      <div class="actions">
        <Button id="export" act={() => isBusy || run('Export', exportStore(api, prefix, show))}>
          Export
        </Button>
        <Button id="import" act={() => isBusy || chooser.current?.click()}>
          Import…
        </Button>
        <input
          type="file"
          id="import-file"
          hidden
          ref={chooser}
          onChange={({ currentTarget }) => choose(currentTarget)}
        />
        {isBusy && (
          <progress
            id="backup-progress"
            aria-labelledby="backup-status"
            value={Number.isFinite(share) ? share : undefined}
          />
        )}
      </div>
      <p id="backup-status" role="status">
        {text}
      </p>
      {plan && (
        <Question
          {...plan.question}
          act={() => run('Import', importFile(api, plan, show))}
          close={() => setStatus({})}
        />
      )}
    </Card>
  );
}
