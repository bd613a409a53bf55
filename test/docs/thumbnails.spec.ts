/** The example for `runOn: 'any'` in the guide to schedules does what it says. */
import { ClusterCrons } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { Thumbnails } from './printed/thumbnails.js';

let cluster: ClusterTestingModule;
afterEach(() => cluster.close());

it('renders each thumbnail once, and some on each node', async () => {
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    seed: 1,
    module: (clusterModule) => ({ imports: [clusterModule], providers: [Thumbnails] }),
  });
  const crons = cluster.node('node-1').get(ClusterCrons);
  const names = Array.from({ length: 40 }, (_, at) => `photo-${10 + at}`);
  await cluster.finish(Promise.all(names.map((name) => crons.schedule('thumbnail', { name, delay: 0 }))));
  await cluster.advance(1_000);
  const rendered = cluster.nodes.map((node) => node.get(Thumbnails).rendered);
  expect(rendered.flat().sort()).toEqual(names);
  expect(rendered).not.toContainEqual([]);
});
