/** The routes of jobs and schedules on a node that has just started. */
import { ClusterCron, ClusterCrons, OnClusterSchedule } from '@nest-cluster/core';
import { DocumentedApi } from '../../support/documented-api.js';
import { ManagedNode, MemoryDiscovery, startNodes } from '../../support/management-app.js';
import { time } from '../../support/virtual-nodes.js';

class Mails {
  @ClusterCron('0 0 1 1 *', { name: 'report' })
  report(): void {}

  @OnClusterSchedule('mail')
  send(): void {}
}

it.each([
  ['GET', 'schedules', { status: 200, body: { schedules: [{ name: 'mail/ada' }] } }],
  ['POST', 'crons/report/run', { status: 202 }],
  ['POST', 'handlers/mail/pause', { status: 202 }],
] as const)('%s /cluster/%s waits for the first copy', async (method, path, answer) => {
  const place = new MemoryDiscovery();
  const nodes = [
    ...(await startNodes(2, 'express', { place, imports: [{ module: Mails, providers: [Mails] }] })),
  ];
  try {
    await time.finish(nodes[0]!.app.get(ClusterCrons).schedule('mail', { name: 'ada', delay: '1h' }));
    const node = await ManagedNode.start({ name: 'new@test', size: 2, place, adapter: 'express' });
    nodes.push(node);
    expect(node.cluster.hasJoined).toBe(false);
    const api = new DocumentedApi(node.origin, node.document);
    expect(await api.call(method, `/cluster/${path}`)).toMatchObject(answer);
  } finally {
    await Promise.all(nodes.map((node) => node.close()));
  }
});
