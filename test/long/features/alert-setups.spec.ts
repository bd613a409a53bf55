/** The shipped alerts under the intervals and labels that a Prometheus may have. The series come from running nodes. */
import { Fleet } from '../../features/alerts/fleet.fixture.js';
import {
  findAlerts,
  SCRAPE_MS,
  type Scrapes,
  type Series,
} from '../../features/alerts/prometheus.fixture.js';
import * as act from '../../features/alerts/stories.fixture.js';

const TIMEOUT_MS = 600_000;
const ENDINGS = ['removed', 'removed in shutdown', 'fails'] as const;
/** The seconds between two scrapes, and between two evaluations of the rules. */
const INTERVALS = [
  [15, 15],
  [30, 30],
  [60, 60],
  [60, 15],
] as const;

/** Each phase of the interval and each end of a target becomes a job of its own. */
function listViews(scrapes: Scrapes, scrapeMs: number): Series[] {
  return Array.from({ length: scrapeMs / SCRAPE_MS }, (_, phase) =>
    ENDINGS.flatMap((ending) =>
      scrapes.listSeries({ labels: `job="${ending}, phase ${phase}"`, scrapeMs, phase, ending }),
    ),
  ).flat();
}

describe.each(['a mesh', 'an engine'] as const)('on %s', (backend) => {
  async function record(replicas: number, ...steps: (act.Story | number)[]): Promise<Scrapes> {
    const fleet = new Fleet(backend);
    fleet.hasRates = !steps.includes(act.addJob);
    try {
      await fleet.begin(replicas);
      await act.inOrder(...steps)(fleet);
      return fleet.scrapes;
    } finally {
      await fleet.stop();
    }
  }

  it.each([
    ['3 replicas', 3, act.deploy(1)],
    ['the only replica', 1, act.deploy(1)],
    ['3 replicas at once', 3, act.deploy(3)],
    ['3 replicas under their names', 3, act.restartInPlace],
    ['3 replicas that get a new job', 3, act.addJob],
    ['five minutes, in which each step stops the leader', 3, act.replaceLeaders],
  ])(
    'no alert fires in a deploy of %s',
    async (_, replicas, deploy) => {
      const scrapes = await record(replicas, 3, deploy, 4);
      const fired = INTERVALS.flatMap(([scrape, evaluation]) =>
        findAlerts(listViews(scrapes, scrape * 1_000), {
          evaluationMs: evaluation * 1_000,
          label: 'job',
        }).fired.map((alert) => `${alert}, scraped every ${scrape} s, evaluated every ${evaluation} s`),
      );
      expect(fired).toEqual([]);
    },
    TIMEOUT_MS,
  );

  it(
    'a fault in staging fires the same alerts at each interval, and none for production under the same job',
    async () => {
      const production = await record(3, 7);
      const staging = await record(3, act.cutOffLeader, 7);
      const alone = findAlerts(staging.listSeries({ labels: 'job="shop"' })).firing;
      expect(alone).toContain('LeadersDisagree');
      for (const [scrape, evaluation] of INTERVALS) {
        const series = Object.entries({ production, staging }).flatMap(([namespace, scrapes]) =>
          scrapes.listSeries({ labels: `job="shop",namespace="${namespace}"`, scrapeMs: scrape * 1_000 }),
        );
        expect(findAlerts(series, { evaluationMs: evaluation * 1_000, label: 'namespace' }).fired).toEqual(
          alone.map((name) => `${name} staging`),
        );
      }
    },
    TIMEOUT_MS,
  );
});
