/**
 * Verifies `docs/guides/leadership.md`: its example compiles, and behaves as described on the leader and on other
 * nodes.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fakeLeadership } from '@nest-cluster/testing';
import { Billing } from './leadership-example.js';

it('contains code that is compiled here', () => {
  const page = readFileSync(join(__dirname, '../../docs/guides/leadership.md'), 'utf8');
  const code = readFileSync(join(__dirname, 'leadership-example.ts'), 'utf8');
  expect(page).toContain(`\`\`\`ts\n${code}\`\`\``);
});

it('contains methods that run on the leader, and are skipped or fail on other nodes', async () => {
  const leadership = fakeLeadership({ token: 3 });
  const ledger = { closeDay: jest.fn(), warmUp: jest.fn(), charge: jest.fn(), writeReport: jest.fn() };
  const billing = leadership.bind(new Billing(leadership, ledger));
  const all = async () => {
    await billing.nightly();
    await billing.prepare();
    await billing.charge('order 1');
  };
  const listCalls = () => [ledger.closeDay, ledger.warmUp, ledger.charge].map(({ mock }) => mock.calls);
  await all();
  expect(listCalls()).toEqual([[[]], [[]], [['order 1', 3]]]);
  leadership.lose();
  await expect(all()).rejects.toMatchObject({ code: 'CLUSTER_NOT_LEADER' });
  expect(listCalls()).toEqual([[[]], [[]], [['order 1', 3]]]);
});
