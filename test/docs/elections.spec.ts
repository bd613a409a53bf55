/** The example of `docs/guides/leadership.md` compiles, and runs on one node. */
import { ClusterTestingModule } from '@nest-cluster/testing';
import { Reports } from './elections-example.js';
import { readExample, readPages } from './pages.js';
import { Ledger } from './services.js';

it('contains code that is compiled here', () => {
  const page = readPages('guides/leadership');
  const code = readExample('elections-example.ts');
  expect(page).toContain(`\`\`\`ts\n${code}\`\`\``);
});

it('shows a job that runs on the leader of its election', async () => {
  const ledger = { warmUp: jest.fn(), writeReport: jest.fn() };
  const cluster = await ClusterTestingModule.start({
    time: 'virtual',
    module: (node) => ({ imports: [node], providers: [Reports, { provide: Ledger, useValue: ledger }] }),
  });
  try {
    await cluster.eventually('one node leads', () => ledger.warmUp.mock.calls.length > 0);
    const follower = cluster.nodes.find(({ leadership }) => !leadership.election('reports').isLeader());
    await cluster.finish(follower!.get(Reports).nightly());
    expect(ledger.warmUp).toHaveBeenCalledTimes(1);
    expect(ledger.writeReport.mock.calls).toEqual([[expect.any(Number)]]);
  } finally {
    await cluster.close();
  }
});
