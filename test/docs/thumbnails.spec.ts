/** The example for `runOn: 'any'` in the guide to schedules does what it says. */
import { ClusterCrons } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { Thumbnails } from './printed/thumbnails.js';
import { Files } from './services.js';

let cluster: ClusterTestingModule;
afterEach(() => cluster.close());

it('renders each thumbnail once, and some on each node', async () => {
  const resize = jest.fn();
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    seed: 1,
    module: (clusterModule, node) => ({
      imports: [clusterModule],
      providers: [Thumbnails, { provide: Files, useValue: { resize: (name: string) => resize(name, node) } }],
    }),
  });
  const crons = cluster.node('node-1').get(ClusterCrons);
  const names = Array.from({ length: 40 }, (_, at) => `photo-${10 + at}`);
  await cluster.finish(Promise.all(names.map((name) => crons.schedule('thumbnail', { name, delay: 0 }))));
  await cluster.advance(1_000);
  const calls = resize.mock.calls as [string, string][];
  expect(calls.map(([name]) => name).sort()).toEqual(names);
  expect(new Set(calls.map(([, node]) => node)).size).toBe(3);
});
