/** The search of the page among 100,000 schedules. */
import { OperatedCluster, POSTGRES, REDIS } from '../../support/operated-cluster.js';
import { PageHarness } from '../../support/page-harness.js';

const stage = PageHarness.prepare();

for (const setup of [POSTGRES, REDIS])
  setup.describe(`the page with 100,000 schedules in ${setup.name}`, () => {
    it('finds one by its name within a second', async () => {
      const cluster = new OperatedCluster();
      try {
        await cluster.start(setup);
        await Promise.all([
          cluster.node('n2').ask('fill', 'bill', 'order-', 50_000),
          cluster.node('n3').ask('fill', 'charge', 'Invoice-', 50_000),
        ]);
        const opened = await stage.visit(cluster.pageOf('n1', 'jobs'));
        await opened.says('#job-states', /^all 100,002$/);
        for (const id of ['charge/Invoice-49999', 'bill/order-7', 'charge/Invoice-9876']) {
          const name = id.replace(/.*\//, '');
          const shownAt = await opened.watchFor({ '#schedule-list': id, '#schedules-page': name });
          const typedAt = Date.now();
          await opened.page.getByLabel('Filter by name').fill(name);
          const tookMs = (await shownAt()) - typedAt;
          console.log(`${setup.name}: the page showed ${id} ${tookMs} ms after it was typed`);
          expect(tookMs).toBeLessThan(1_000);
        }
        await opened.page.goto('about:blank');
      } finally {
        await cluster.stop();
      }
    }, 240_000);
  });
