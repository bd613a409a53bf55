/** The selected jobs and schedules, and the actions on all of them. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { Button } from './controls.js';
import { Confirm } from './dialog.js';
import { counted, quantity } from './format.js';
import { DELETION, kindOf, RESULTS, takesAction, type JobAction, type ShownJob } from './job-row.js';
import { usePage } from './page-state.js';
import { useStateOf } from './use-query.js';

const VERBS = { run: 'Run', pause: 'Pause', resume: 'Resume', cancel: 'Delete' } as const;
/** A browser opens six connections to a host, and the page needs two for itself. */
const CALLS_AT_ONCE = 4;
/** Each selected schedule takes a request of its own. */
const SELECTED_MAX = 10_000;

export interface Selection {
  readonly jobs: readonly ShownJob[];
  /** What the last action has done. */
  readonly report: string;
  readonly has: (job: ShownJob) => boolean;
  readonly select: (jobs: readonly ShownJob[], isSelected: boolean, report?: string) => void;
}

/** The selection ends when the filter changes. */
export function useSelection(filter: string): Selection {
  const [{ selected, report }, change] = useStateOf(filter, {
    selected: new Map<string, ShownJob>(),
    report: '',
  });
  const keyOf = (job: ShownJob): string => `${kindOf(job)} ${job.name}`;
  const select: Selection['select'] = (jobs, isSelected, news = '') => {
    for (const job of jobs)
      if (isSelected && takesAction(job, 'run')) selected.set(keyOf(job), job);
      else selected.delete(keyOf(job));
    change({ selected, report: news });
  };
  return { jobs: [...selected.values()], report, has: (job) => selected.has(keyOf(job)), select };
}

interface SelectionBarProps {
  readonly selection: Selection;
  readonly jobs: readonly ShownJob[];
  /** Undefined while they are read. */
  readonly schedules: readonly ShownJob[] | undefined;
  /** Set if more schedules match than are shown. */
  readonly query: Readonly<Record<string, string>> | undefined;
}

export function SelectionBar({ selection, jobs, schedules, query }: SelectionBarProps): JSX.Element {
  const page = usePage();
  const [isBusy, setBusy] = useState(false);
  const { jobs: selected, report, has, select } = selection;
  const shown = [...jobs, ...(schedules ?? [])];
  const isAll = selected.length > 0 && shown.every((job) => has(job) || !takesAction(job, 'run'));

  const selectMatching = async (): Promise<void> => {
    const all = [...jobs];
    let cursor: string | null = '';
    while (cursor !== null && all.length < SELECTED_MAX) {
      const found = await page.api.schedules({ ...query, limit: '1000', cursor });
      all.push(...found.schedules);
      cursor = found.cursor;
    }
    select(all, true);
    if (cursor !== null)
      page.showToast(`More match, but only ${quantity(all.length)} are selected.`, 'failed');
  };

  /** Those that fail stay selected, so the action can be repeated for them. */
  const changeAll = async (all: readonly ShownJob[], action: JobAction): Promise<void> => {
    const queue = all.values();
    let done = 0;
    let failure = '';
    const work = async (): Promise<void> => {
      for (const job of queue) {
        const error = await page.api.changeJob(kindOf(job), job.name, action).then(() => '', String);
        if (error) failure ||= ` Those that failed stay selected. ${job.name}: ${error}`;
        else done++;
        select(error ? [] : [job], false, `${done} of ${all.length} ${RESULTS[action]}.${failure}`);
      }
    };
    setBusy(true);
    await Promise.all(Array.from({ length: CALLS_AT_ONCE }, work));
    setBusy(false);
    page.noteAction();
  };

  const actionButton = (action: JobAction): JSX.Element => {
    const all = selected.filter((job) => takesAction(job, action));
    const isHarmless = action !== 'cancel';
    const question = {
      title: `${VERBS[action]} ${counted(all.length, 'item')}?`,
      text: isHarmless ? [] : [DELETION],
      list: all.map(({ name }) => name),
      confirm: VERBS[action],
      isHarmless,
      act: () => changeAll(all, action),
    };
    return (
      <Confirm
        class={isHarmless ? undefined : 'danger'}
        disabled={isBusy || all.length === 0}
        question={question}
      >
        {VERBS[action]}…
      </Confirm>
    );
  };

  return (
    <section
      id="selection"
      tabindex={-1}
      class={`row card changes${selected.length > 0 ? ' active' : ''}`}
      aria-label="Selection"
    >
      <label>
        <input
          type="checkbox"
          id="select-shown"
          disabled={schedules === undefined}
          checked={isAll}
          indeterminate={selected.length > 0 && !isAll}
          onChange={() => select(isAll ? selected : shown, !isAll)}
        />{' '}
        Select all shown
      </label>
      {query && (
        <Button
          id="select-matching"
          class="plain"
          act={() => selectMatching().catch((error: unknown) => page.showToast(String(error), 'failed'))}
        >
          Select all that match
        </Button>
      )}
      <p id="selection-text" class="small grow" role="status">
        {report || `${selected.length} selected`}
      </p>
      <div id="selection-actions" class="row">
        {(['run', 'pause', 'resume', 'cancel'] as const).map(actionButton)}
      </div>
    </section>
  );
}
