/** The load of the last hour, of which each request fetches only the newest steps. */
import type { LoadHistoryResponse } from '@nest-cluster/management/internal';
import { useMemo } from 'preact/hooks';
import type { Step } from './chart.js';
import { usePage } from './page-state.js';
import { useQuery } from './use-query.js';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const NO_LOAD: LoadHistoryResponse = { stepMs: MINUTE_MS, points: [] };
export const NO_VALUES = 'The first values arrive within a few seconds.';

/** @param node empty for all nodes */
export function useLoad(
  node: string,
  minutes = 60,
): { readonly steps: readonly Step[]; readonly error: string | undefined } {
  const { api } = usePage();
  const { data = NO_LOAD, error } = useQuery<LoadHistoryResponse>(node, async (known = NO_LOAD) => {
    // The last steps are read again, because a slow node adds its share late.
    const after = known.points.at(-3)?.at ?? 0;
    const { stepMs, points } = await api.load(node, after);
    const earlier = known.points.filter(({ at }) => at > after - HOUR_MS && at < (points[0]?.at ?? Infinity));
    return { stepMs, points: [...earlier, ...points] };
  });
  return { steps: useMemo(() => listSteps(data, minutes * MINUTE_MS), [data, minutes]), error };
}

/** A young cluster fills the width with the time that it has. */
function listSteps({ stepMs, points }: LoadHistoryResponse, shownMs: number): Step[] {
  const byTime = new Map(points.map((point) => [point.at, point]));
  const end = points.at(-1)?.at ?? Date.now();
  const count = Math.ceil(Math.max(MINUTE_MS, Math.min(shownMs, end - (points[0]?.at ?? end))) / stepMs);
  return Array.from({ length: count + 1 }, (_, index) => end - (count - index) * stepMs).map((at) => ({
    at,
    point: byTime.get(at),
  }));
}
