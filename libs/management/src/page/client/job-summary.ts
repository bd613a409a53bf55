/** The jobs and the handlers. They are always read, because the page reports their first failure before the nodes warn. */
import type { CronResponse, HandlerResponse } from '@nest-cluster/management/internal';
import type { Finding } from './diagnosis.js';
import { counted, named } from './format.js';
import { isInState } from './job-filter.js';
import { usePage } from './page-state.js';
import { useQuery } from './use-query.js';

const FINDINGS_MAX = 3;

/** Each list is undefined until it was read. */
export interface JobSummary {
  readonly jobs: readonly CronResponse[] | undefined;
  readonly handlers: readonly HandlerResponse[] | undefined;
  readonly error: string | undefined;
}

export function useJobs(): JobSummary {
  const { api, cluster, isReadOnly } = usePage();
  const key = cluster && String(isReadOnly);
  const jobs = useQuery(key, api.jobs);
  const page = useQuery(key, () => api.schedules({ limit: '1' }));
  return { jobs: jobs.data, handlers: page.data?.handlers, error: jobs.error ?? page.error };
}

export function countTroubled({ jobs = [], handlers = [] }: JobSummary): number {
  return (
    jobs.filter((job) => isInState(job, 'failed') || job.state === 'blocked').length +
    handlers.filter(({ failing, isBlocked }) => failing > 0 || isBlocked).length
  );
}

export function findTrouble({ jobs = [], handlers = [] }: JobSummary): readonly Finding[] {
  const sentences = [
    ...jobs
      .filter((job) => isInState(job, 'failed'))
      .map(
        ({ name, history, paused }) =>
          `The ${paused ? 'paused ' : ''}job ${name} failed: ${history[0]?.error ?? 'its node went down'}`,
      ),
    ...handlers
      .filter(({ failing }) => failing > 0)
      .map(({ name, failing }) => `${counted(failing, 'schedule')} of ${name} failed`),
  ].map((sentence) => sentence.replace(/(?<![\s.])[\s.]*$/, '.'));
  if (sentences.length > FINDINGS_MAX)
    sentences.splice(FINDINGS_MAX, Infinity, `${sentences.length - FINDINGS_MAX} more failed.`);
  const paused = handlers.filter(({ isPaused }) => isPaused).map(({ name }) => name);
  const findings: Finding[] = [];
  if (sentences.length > 0)
    findings.push({ weight: 'warning', text: sentences.join(' '), target: 'failedJobs' });
  if (paused.length > 0)
    findings.push({ weight: 'note', text: `The schedules of ${named(paused)} are paused.`, target: 'jobs' });
  return findings;
}
