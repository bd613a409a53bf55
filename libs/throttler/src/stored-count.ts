/** Translates between the counts of `count.ts` and those that an engine keeps by itself, whose text `CountStep` describes. */
import type { CountStep } from '@nest-cluster/core';
import { decide, timeOfHit, type Answer, type Count, type Limits } from './count.js';

/** The step that has the effect of `decide` for so many requests. `others` are the client's counts in other places. */
export function stepOf(
  key: string,
  requests: number,
  others: readonly Count[],
  limits: Limits,
  now: number,
): CountStep {
  const ttl = Math.ceil(limits.ttl);
  const since = Math.max(0, now - ttl + 1);
  let outside = 0;
  let outsideAt = 0;
  let outsideBlockEnd = 0;
  for (const { blockedUntil } of others) outsideBlockEnd = Math.max(outsideBlockEnd, blockedUntil);
  const from = outsideBlockEnd > now ? since : Math.max(since, outsideBlockEnd);
  for (const { hits } of others)
    for (const [at, count] of hits) {
      if (at < from) continue;
      outside += count;
      outsideAt = Math.max(outsideAt, at);
    }
  return {
    key,
    requests,
    limit: Math.min(Math.max(0, Math.ceil(limits.limit)), Number.MAX_SAFE_INTEGER),
    now,
    at: timeOfHit(limits, now),
    since,
    windowEnd: now + ttl,
    blockEnd: limits.blockDuration > 0 ? now + Math.ceil(limits.blockDuration) : 0,
    outside,
    outsideAt: Math.ceil(outsideAt),
    outsideBlockEnd: Math.ceil(outsideBlockEnd),
  };
}

/** The answers to the requests of the step that has left this text. The number of earlier requests and their first time decide them. */
export function answersIn(text: string, { requests, now }: CountStep, limits: Limits): Answer[] {
  const [added, before, windowEnd, blockEnd, , log = ''] = text.split(' ');
  let count: Count = {
    hits: [[log === '' ? now : Number.parseInt(log), Number(before)]],
    windowEnd: Number(windowEnd),
    blockedUntil: added === '0' && Number(blockEnd) > now ? Number(blockEnd) : 0,
  };
  const answers: Answer[] = [];
  while (answers.length < requests) {
    const { answer, next = count } = decide(count, [], limits, now);
    count = next;
    answers.push(answer);
  }
  return answers;
}

export function countOf(text: string): Count {
  const [, , windowEnd, blockEnd, total, log = ''] = text.split(' ');
  const items = log === '' ? [] : log.split(',').map((item) => item.split(':').map(Number));
  return {
    hits: items.map(([at = 0, before = 0], index) => [at, (items[index + 1]?.[1] ?? Number(total)) - before]),
    windowEnd: Number(windowEnd),
    blockedUntil: Number(blockEnd),
  };
}
