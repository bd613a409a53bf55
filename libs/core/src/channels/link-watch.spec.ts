import type { Incarnation } from '@nest-cluster/protocol';
import { LinkWatch, type WatchedLink } from './link-watch.js';

const peer = 'peer' as Incarnation;

describe('LinkWatch', () => {
  let now: number;
  let timer: { at: number; act: () => void } | undefined;
  let bytesIn: number;
  let reports: string[];
  let watch: LinkWatch;
  let link: WatchedLink;

  beforeEach(() => {
    now = 0;
    timer = undefined;
    bytesIn = 0;
    reports = [];
    const runtime = {
      mono: () => now,
      after: (ms: number, act: () => void) => {
        timer = { at: now + ms, act };
        return () => (timer = undefined);
      },
    };
    watch = new LinkWatch(runtime, {
      traffic: () => [{ incarnation: peer, bytesIn, bytesOut: 0 }],
      ask: () => reports.push('ask'),
      isDead: () => reports.push('dead'),
    });
    link = watch.opened(peer);
  });

  const pass = (ms: number, stepMs = 100): void => {
    for (const end = now + ms; now < end;) {
      now += stepMs;
      if (timer === undefined || timer.at > now) continue;
      const { act } = timer;
      timer = undefined;
      act();
    }
  };

  it('asks a peer that is silent for 2 s, and reports the link after 5 s, repeatedly (W7)', () => {
    watch.sent(link);
    pass(1_900);
    expect(reports).toEqual([]);
    pass(100);
    expect(reports).toEqual(['ask']);
    pass(3_000);
    expect(reports).toEqual(['ask', 'dead']);
    pass(5_000);
    expect(reports).toEqual(['ask', 'dead', 'ask', 'dead']);
  });

  it('also reports a link on which this node sends nothing (W7)', () => {
    pass(11_900);
    expect(reports).toEqual([]);
    pass(3_100);
    expect(reports).toEqual(['ask', 'dead']);
  });

  it('reports an idle link within 5 s after its next use (W7)', () => {
    pass(6_000);
    watch.sent(link);
    pass(4_000);
    expect(reports).toEqual(['ask', 'dead']);
  });

  it('does not ask a peer that sends frames', () => {
    for (let frame = 0; frame < 10; frame++) {
      watch.sent(link);
      pass(900);
      watch.received(link);
    }
    expect(reports).toEqual([]);
  });

  it('asks one idle link per second, each in turn, and a used one at once', () => {
    const links = [link, ...Array.from({ length: 19 }, (_, at) => watch.opened(`peer ${at}` as Incarnation))];
    const asked = (): WatchedLink[] => links.filter(({ state }) => state === 'asked');
    const all = new Set<WatchedLink>();
    pass(11_000);
    for (let second = 0; second < links.length; second++) {
      pass(1_000);
      expect(asked()).toHaveLength(1);
      for (const each of asked()) all.add(each);
      for (const each of asked()) watch.received(each);
    }
    expect(all.size).toBe(links.length);

    for (const each of links.slice(0, 5)) watch.sent(each);
    pass(1_000);
    expect(asked()).toEqual(links.slice(0, 6));
  });

  it('keeps a link while a long frame arrives, and shows its sender that the link works', () => {
    for (let second = 0; second < 20; second++) {
      bytesIn += 1_000;
      pass(1_000);
    }
    expect(reports).toEqual(Array.from({ length: 19 }, () => 'ask'));
    pass(3_000);
    expect(reports.at(-1)).toBe('dead');
  });

  it('needs no timer without links', () => {
    watch.sent(link);
    watch.closed(peer);
    expect(timer).toBeUndefined();
  });

  it('does not report the link of a degraded peer, nor for 4 s after its recovery', () => {
    watch.sent(link);
    watch.setBlocked(peer, true);
    pass(20_000);
    watch.setBlocked(peer, false);
    pass(4_900);
    expect(reports).toEqual(['ask']);
    pass(100);
    expect(reports).toEqual(['ask', 'dead']);
  });

  it.each([
    ['a used', 5],
    ['an idle', 15],
  ])('reports %s link although this process or the peer is blocked again and again', (kind, rounds) => {
    if (kind === 'a used') watch.sent(link);
    for (let round = 0; round < rounds; round++) {
      pass(2_000, 2_000);
      watch.setBlocked(peer, true);
      pass(1_000);
      watch.setBlocked(peer, false);
      pass(1_000);
    }
    expect(reports).toEqual(['ask', 'dead']);
  });

  it('reports no link after a pause of this process', () => {
    watch.sent(link);
    pass(4_000);
    pass(10_000, 10_000);
    expect(reports).toEqual(['ask']);
  });
});
