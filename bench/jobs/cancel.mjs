// The time that `cancelAll()` takes beside `scheduleMany()` for the same schedules, while another handler keeps running.
import { ms } from '../figures.mjs';
import { askAll, until } from '../processes.mjs';
import { LATENCY_MS, withSystems } from './main.mjs';

const SYSTEMS = [
  { title: 'PostgreSQL', system: 'cluster', engine: 'postgres' },
  { title: 'Redis', system: 'cluster', engine: 'redis' },
];
const EVERY_MS = 50;

export function benchCancel(options, row) {
  const count = options.quick ? 10_000 : 100_000;
  const settings = { latencyMs: LATENCY_MS };
  return withSystems(SYSTEMS, { ...options, builds: [] }, settings, async (systems) => {
    for (const { title, nodes } of systems) {
      const addMs = await nodes[0].ask('fillCampaign', count);
      const cancelling = nodes[0].ask('cancelCampaign');
      let [isOver, timers] = [false, 0];
      void Promise.allSettled([cancelling]).then(() => (isOver = true));
      while (!isOver) {
        await nodes[1].ask('addForTenant', `timer-${timers++}`);
        await new Promise((resolve) => setTimeout(resolve, EVERY_MS));
      }
      const { cancelled, cancelMs } = await cancelling;
      if (cancelled !== count) throw new Error(`${cancelled} of ${count} schedules were cancelled`);
      await until(async () => (await askAll(nodes, 'countRuns')).reduce((sum, runs) => sum + runs) >= timers);
      const runs = (await askAll(nodes, 'takeRuns')).flat();
      const lateMs = Math.max(...runs.map(({ dueAt, ranAt }) => ranAt - dueAt));
      row(`${title}: ${count} schedules`, {
        figure: ms(cancelMs),
        baseline: `made in ${ms(addMs)}; other runs within ${ms(lateMs)}`,
        ratio: cancelMs / addMs,
        atMost: 5,
      });
    }
  });
}
