/** The example of a cron job in `docs/guides/jobs.md` compiles, and sends each invoice. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ClusterCrons } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { Invoices } from './crons-example.js';
import { readPages } from './pages.js';
import { Mailer, Pager } from './services.js';

it.each(['crons-example.ts', 'schedules-example.ts'])('contains the code of %s', (file) => {
  const page = readPages('guides/jobs', 'guides/schedules');
  const code = readFileSync(join(__dirname, file), 'utf8');
  expect(page).toContain(`\`\`\`ts\n${code}\`\`\``);
});

it('contains a job that runs on the leader', async () => {
  const send = jest.fn();
  const cluster = await ClusterTestingModule.start({
    time: 'virtual',
    module: (node) => ({
      imports: [node],
      providers: [Invoices, { provide: Mailer, useValue: { send } }, { provide: Pager, useValue: {} }],
    }),
  });
  try {
    const [first] = cluster.nodes;
    await first?.get(ClusterCrons).run('invoices');
    await cluster.eventually('the invoices are sent', () => send.mock.calls.length > 1);
    expect(send.mock.calls).toEqual([
      ['ada', 'Invoice', { idempotencyKey: expect.stringMatching(/^invoices@2.*Z\/ada$/) }],
      ['bob', 'Invoice', { idempotencyKey: expect.stringMatching(/^invoices@2.*Z\/bob$/) }],
    ]);
  } finally {
    await cluster.close();
  }
});
