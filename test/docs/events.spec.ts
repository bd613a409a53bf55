/**
 * The example of `docs/guides/events.md` compiles and works, and its reference contains every decorator for events and every member of `Cluster`.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as core from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { Alerts } from './events-example.js';
import { readPages } from './pages.js';
import { Pager } from './services.js';

const page = readPages('guides/events');
const reference = readPages('reference/events');

it('contains an example that is compiled here', () => {
  const code = readFileSync(join(__dirname, 'events-example.ts'), 'utf8');
  expect(page).toContain(`\`\`\`ts\n${code}\`\`\``);
});

it('shows a handler that reports a node that left', async () => {
  const alert = jest.fn();
  const cluster = await ClusterTestingModule.start({
    time: 'virtual',
    module: (node, name) => ({
      imports: [node],
      providers: [Alerts, { provide: Pager, useValue: { alert: name === 'node-1' ? alert : jest.fn() } }],
    }),
  });
  try {
    await cluster.node('node-3').stop();
    const { calls } = alert.mock;
    await cluster.eventually('the alert was sent', () => calls.length > 0);
    expect(calls).toEqual([['node-3 left: 2 nodes are up']]);
  } finally {
    await cluster.close();
  }
});

it('contains every decorator for events', () => {
  const decorators = Object.keys(core).filter(
    (name) => name.startsWith('On') && !['OnClusterMessage', 'OnClusterSchedule'].includes(name),
  );
  expect(decorators.length).toBeGreaterThan(15);
  expect(decorators.filter((name) => !reference.includes(`\`@${name}(`))).toEqual([]);
});

it('contains every public member of Cluster', () => {
  const members = Object.getOwnPropertyNames(core.Cluster.prototype);
  const internal = ['constructor', 'plane', 'view', 'describeAll', 'describe', 'isSelf'];
  const missing = members.filter((name) => !internal.includes(name) && !reference.includes(`\`${name}`));
  expect(missing).toEqual([]);
});
