/** The load of the last hour, of which each request fetches only the newest steps. */
import type { LoadHistoryResponse, LoadPoint } from '@nest-cluster/management/internal';
import type { Api } from './api.js';
import type { Step } from './chart.js';

export const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

export class LoadFeed {
  private history: LoadHistoryResponse = { stepMs: MINUTE_MS, points: [] };

  /** @param node empty for all nodes */
  constructor(
    private readonly api: Api,
    readonly node: string,
  ) {}

  get last(): LoadPoint | undefined {
    return this.history.points.at(-1);
  }

  async fetchSteps(): Promise<void> {
    // The last steps are read again, because a slow node adds its share late.
    const after = this.history.points.at(-3)?.at ?? 0;
    const { stepMs, points } = await this.api.load(this.node, after);
    const earlier = this.history.points.filter(
      ({ at }) => at > after - HOUR_MS && at < (points[0]?.at ?? Infinity),
    );
    this.history = { stepMs, points: [...earlier, ...points] };
  }

  /** A young cluster fills the width with the time that it has. */
  listSteps(shownMs = HOUR_MS): Step[] {
    const { stepMs, points } = this.history;
    const byTime = new Map(points.map((point) => [point.at, point]));
    const end = this.last?.at ?? Date.now();
    const count = Math.ceil(Math.max(MINUTE_MS, Math.min(shownMs, end - (points[0]?.at ?? end))) / stepMs);
    return Array.from({ length: count + 1 }, (_, index) => end - (count - index) * stepMs).map((at) => ({
      at,
      point: byTime.get(at),
    }));
  }
}
