/** Decides whether a client may send a request, like the storage of `@nestjs/throttler`, but from the counts of several nodes. */
import type { ThrottlerStorage } from '@nestjs/throttler';

/** The answer to a guard. Its times are in seconds. */
export type Answer = Awaited<ReturnType<ThrottlerStorage['increment']>>;

type Hit = readonly [at: number, requests: number];

/** Requests of one client that one node has counted. Times are wall clock in milliseconds. */
export interface Count {
  /** Numbers of requests by time. */
  readonly hits: readonly Hit[];
  /** End of the time that `timeToExpire` shows. */
  readonly windowEnd: number;
  /** End of the last block that this node knew. Earlier requests no longer count after it. 0: none. */
  readonly blockedUntil: number;
}

/** Times are in milliseconds. */
export interface Limits {
  readonly ttl: number;
  readonly limit: number;
  readonly blockDuration: number;
}

export interface Decision {
  readonly answer: Answer;
  /** Replaces the count of this node; undefined if nothing has changed. */
  readonly next: Count | undefined;
}

/** With a higher limit, requests within 1 % of the ttl share one time, so that a count stays small. */
const TIMES_MAX = 100;

export function decide(
  own: Count | undefined,
  others: readonly Count[],
  limits: Limits,
  now: number,
): Decision {
  const { ttl, limit, blockDuration } = limits;
  const counts = own === undefined ? others : [own, ...others];
  let lastBlock = 0;
  let openUntil = Infinity;
  for (const { blockedUntil, windowEnd } of counts) {
    lastBlock = Math.max(lastBlock, blockedUntil);
    if (windowEnd > now) openUntil = Math.min(openUntil, windowEnd);
  }
  const isInBlock = lastBlock > now;
  const isLive = (hit: Hit): boolean => hit[0] + ttl > now && (isInBlock || hit[0] >= lastBlock);
  let before = 0;
  let oldest = Infinity;
  for (const { hits } of counts)
    for (const hit of hits) {
      if (!isLive(hit)) continue;
      oldest = Math.min(oldest, hit[0]);
      before += hit[1];
    }

  const isBlocked = isInBlock || before >= limit;
  // Without a block duration, rejected requests do not count.
  const isCounted = blockDuration > 0 ? !isInBlock : !isBlocked;
  const startsBlock = blockDuration > 0 && isBlocked && !isInBlock;
  const blockedUntil = startsBlock ? now + blockDuration : lastBlock;
  const windowEnd = openUntil === Infinity ? now + ttl : openUntil;
  const freeAt = blockDuration > 0 ? blockedUntil : before === 0 ? windowEnd : oldest + ttl;

  const at = Math.max(lastBlock, timeOfHit(limits, now));
  const hits = own?.hits.filter(isLive) ?? [];
  if (isCounted) {
    const index = hits.findLastIndex((hit) => hit[0] === at);
    if (index < 0) hits.push([at, 1]);
    else hits[index] = [at, (hits[index]?.[1] ?? 0) + 1];
  }
  return {
    answer: {
      totalHits: before + (isInBlock ? 0 : 1),
      timeToExpire: secondsUntil(windowEnd, now),
      isBlocked,
      timeToBlockExpire: isBlocked ? secondsUntil(freeAt, now) : 0,
    },
    next: isCounted || openUntil === Infinity ? { hits, windowEnd, blockedUntil } : undefined,
  };
}

export function timeOfHit({ ttl, limit }: Limits, now: number): number {
  const step = limit > TIMES_MAX ? Math.max(1, Math.ceil(ttl / TIMES_MAX)) : 1;
  return Math.floor(now / step) * step;
}

/** The store keeps counts as text, which takes less memory than lists. */
export function countIn(text: string | undefined): Count | undefined {
  return text === undefined ? undefined : (JSON.parse(text) as Count);
}

/** Time until the count no longer matters, in milliseconds; 0 or less if it never does. */
export function lifetimeOf({ hits, windowEnd, blockedUntil }: Count, ttl: number, now: number): number {
  return hits.reduce((end, hit) => Math.max(end, hit[0] + ttl), Math.max(windowEnd, blockedUntil)) - now;
}

function secondsUntil(time: number, now: number): number {
  return Math.ceil((time - now) / 1_000);
}
