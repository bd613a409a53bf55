/** Why a job or a schedule is late, as far as the numbers of its handler show that. */
import type { CronResponse, HandlerResponse } from '@nest-cluster/management/internal';
import { duration, named, quantity } from './format.js';

/** A shorter delay is usual, and the numbers of a handler are about as old, in milliseconds. */
const LATE_MS = 3_000;

type Job = Pick<CronResponse, 'state' | 'next' | 'nodes' | 'running' | 'paused'> & {
  readonly at?: number | null;
};
type Handler = Pick<HandlerResponse, 'name' | 'runners' | 'running' | 'due' | 'concurrency' | 'isPaused'>;

/** Empty unless it is late. */
export function explainDelay(job: Job, handler: Handler | undefined, now: number): string {
  const { state, nodes, running } = job;
  if (state === 'retrying' && running?.postponedAt !== undefined && running.postponedTo !== job.next)
    return `It has waited for the lock, permit or rate limit of its method for ${duration(now - running.postponedAt)}.`;
  const dueAt = job.next ?? (state === 'paused' || state === 'retrying' ? job.at : undefined);
  const isLate = (dueAt ?? Infinity) < now - LATE_MS || (state === 'blocked' && handler === undefined);
  if (!isLate) return '';
  if (nodes.length === 0) return 'No node has its method enabled. Start one that has.';
  if (job.paused) return handler?.isPaused ? `The handler ${handler.name} is paused.` : 'It is paused.';
  if (running && state === 'running') return `Its last run is still under way on ${running.node}.`;
  if (!handler?.runners.length)
    return 'No node takes it now. The overview shows whether the cluster lacks a leader, or holds its work.';
  const { name, runners, due, concurrency } = handler;
  const load = `${name} runs ${quantity(handler.running)} on ${named(runners)}, with ${quantity(due)} due`;
  if (concurrency !== undefined && handler.running + due > concurrency && handler.running > 0)
    return `It waits for a free place: ${load} and a concurrency of ${quantity(concurrency)}. Unless those runs wait for a lock or a rate limit, raise that, or use more nodes with runOn: 'any'.`;
  return `${load}. An open transaction may hold it, or the overview has a warning.`;
}
