import type { Address, NodeInfo } from '@nest-cluster/protocol';
import { NODE_RUNTIME } from '../support/runtime.js';
import { PeerDialer } from './peer-dialer.js';

const PEER = { name: 'b', incarnation: 'b1', address: '10.0.0.2:7000', dataPort: 7001 } as NodeInfo;

/** The times at which the peer is reported, if its dials fail at these times. */
function reportsAfter(failures: readonly number[]): number[] {
  let now = 0;
  const reports: number[] = [];
  const runtime = { ...NODE_RUNTIME, mono: () => now, after: () => () => undefined };
  const dialer = new PeerDialer(
    () => undefined,
    runtime,
    () => reports.push(now),
  );
  dialer.want(PEER, false);
  for (now of failures) dialer.failed('10.0.0.2:7001' as Address, 'unreachable');
  return reports;
}

describe('the data port of a live member', () => {
  it('is reported once if dials fail for eight seconds', () => {
    expect(reportsAfter([5_000, 10_000, 15_000])).toEqual([10_000]);
  });

  it('is not reported if one dial fails after a long block of this node', () => {
    expect(reportsAfter([10_000])).toEqual([]);
  });
});

it.each([
  ['at once by the first node', false, false, [0]],
  ['not by the second node if the link comes', true, true, []],
  ['by the second node if no link comes', true, false, [4_000]],
])('a new member is dialled %s', (_, isSecond, doesLink, times) => {
  let now = 0;
  let timer: { at: number; act: () => void } | undefined;
  const after = (ms: number, act: () => void) => {
    timer = { at: now + ms, act };
    return () => (timer = undefined);
  };
  const dials: number[] = [];
  const dialer = new PeerDialer(
    () => dials.push(now),
    { ...NODE_RUNTIME, mono: () => now, after },
    () => undefined,
  );
  dialer.want(PEER, false, isSecond);
  if (doesLink) dialer.opened(PEER.incarnation);
  for (; now < 5_000; now += 100) if (timer?.at === now) timer.act();
  expect(dials).toEqual(times);
});
