import type { NodeEvent } from '@nest-cluster/protocol';
import { AbsentNodes } from './absent-nodes.js';

function watchNodes() {
  const reports: { to: string; topic: string; count: number }[] = [];
  const absent = new AbsentNodes((to, topic, count) => reports.push({ to, topic, count }));
  return {
    reports,
    fail: (incarnation: string) =>
      absent.takeEvent({ type: 'nodeDown', reason: 'failed', node: { incarnation } } as NodeEvent),
    bringBack: (incarnation: string) =>
      absent.takeEvent({ type: 'nodeUp', node: { incarnation } } as NodeEvent),
    publish: (stem: string, topics: number) => {
      for (let at = 0; at < topics; at++) absent.countMessage(`${stem}.${at}`);
    },
  };
}

describe('B1: a node that returns after it counted as failed', () => {
  it('hears the topics of its own absence, however many were used since an earlier crash', () => {
    const { reports, fail, bringBack, publish } = watchNodes();
    fail('crashed');
    publish('earlier', 1_000);
    fail('frozen');
    publish('orders', 2);
    publish('orders', 1);
    bringBack('frozen');
    expect(reports).toEqual([
      { to: 'frozen', topic: 'orders.1', count: 1 },
      { to: 'frozen', topic: 'orders.0', count: 2 },
    ]);
  });

  it('hears of each message once if there were too many topics to name all', () => {
    const { reports, fail, bringBack, publish } = watchNodes();
    fail('crashed');
    publish('rooms', 300);
    fail('frozen');
    publish('rooms', 1_000);
    bringBack('frozen');
    expect(reports).toHaveLength(257);
    expect(reports).toContainEqual({ to: 'frozen', topic: '*', count: 744 });
    expect(reports.reduce((sum, { count }) => sum + count, 0)).toBe(1_000);
  });
});
