/** The selected jobs and schedules, and the actions on one or on all of them. */
import type { Api } from './api.js';
import { ask } from './dialog.js';
import { button, field, part, setText } from './dom.js';
import { counted } from './format.js';
import { kindOf, takesAction, type JobAction, type ShownJob } from './job-row.js';
import { attempt } from './toast.js';

const ACTIONS: readonly JobAction[] = ['run', 'pause', 'resume', 'cancel'];
const VERBS = { run: 'Run', pause: 'Pause', resume: 'Resume', cancel: 'Delete' } as const;
const RESULTS = { run: 'asked to run', pause: 'paused', resume: 'resumed', cancel: 'deleted' } as const;
const DELETION = 'What is deleted does not run again. A current run is asked to stop.';
/** A browser opens six connections to a host, and the page needs two for itself. */
const CALLS_AT_ONCE = 4;

export class JobSelection {
  private readonly selected = new Map<string, ShownJob>();
  private readonly buttons = ACTIONS.map((action) => ({
    action,
    made: button(`${VERBS[action]}…`, () => this.changeSelected(action), {
      class: action === 'cancel' && 'danger',
    }),
  }));
  private report = '';
  private isBusy = false;

  constructor(
    private readonly api: Api,
    private readonly changed: () => void,
  ) {
    part('selection-actions').append(...this.buttons.map(({ made }) => made));
  }

  has(job: ShownJob): boolean {
    return this.selected.has(keyOf(job));
  }

  selectJobs(jobs: readonly ShownJob[], isSelected: boolean): void {
    this.report = '';
    for (const job of jobs)
      if (isSelected && takesAction(job, 'run')) this.selected.set(keyOf(job), job);
      else this.selected.delete(keyOf(job));
  }

  clear(): void {
    this.report = '';
    this.selected.clear();
  }

  drawBar(shown: readonly ShownJob[]): void {
    const jobs = [...this.selected.values()];
    const box = field('select-shown');
    box.checked = jobs.length > 0 && shown.every((job) => this.has(job) || !takesAction(job, 'run'));
    box.indeterminate = jobs.length > 0 && !box.checked;
    part('selection').classList.toggle('active', jobs.length > 0);
    setText(part('selection-text'), this.report || `${jobs.length} selected`);
    for (const { action, made } of this.buttons)
      made.disabled = this.isBusy || !jobs.some((job) => takesAction(job, action));
  }

  async changeJob(job: ShownJob, action: JobAction): Promise<void> {
    if (
      action === 'cancel' &&
      !(await ask({ title: `Delete ${job.name}?`, text: [DELETION], confirm: 'Delete' }))
    )
      return;
    const isDone = await attempt(`${job.name} was ${RESULTS[action]}`, () =>
      this.api.changeJob(kindOf(job), job.name, action),
    );
    if (isDone && action === 'cancel') this.selected.delete(keyOf(job));
    this.changed();
  }

  /** Those that fail stay selected, so the action can be repeated for them. */
  private async changeSelected(action: JobAction): Promise<void> {
    const jobs = [...this.selected.values()].filter((job) => takesAction(job, action));
    const isHarmless = action !== 'cancel';
    const title = `${VERBS[action]} ${counted(jobs.length, 'item')}?`;
    if (
      !(await ask({
        title,
        text: isHarmless ? [] : [DELETION],
        list: jobs.map(({ name }) => name),
        confirm: VERBS[action],
        isHarmless,
      }))
    )
      return;
    part('selection').focus({ preventScroll: true });
    this.isBusy = true;
    this.changed();
    const queue = jobs.values();
    let done = 0;
    let failure = '';
    const work = async (): Promise<void> => {
      for (const job of queue) {
        try {
          await this.api.changeJob(kindOf(job), job.name, action);
          this.selected.delete(keyOf(job));
          done++;
        } catch (error) {
          failure ||= ` Those that failed stay selected. ${job.name}: ${String(error)}`;
        }
        this.report = `${done} of ${jobs.length} ${RESULTS[action]}.${failure}`;
        setText(part('selection-text'), this.report);
      }
    };
    await Promise.all(Array.from({ length: CALLS_AT_ONCE }, work));
    this.isBusy = false;
    this.changed();
  }
}

function keyOf(job: ShownJob): string {
  return `${kindOf(job)} ${job.name}`;
}
