import { VirtualTime } from '@nest-cluster/testing';
import { EventLog, LOG_BYTES_MAX, type Stamp } from './event-log.js';

const KEEP_MS = 120_000;
const any = (): boolean => true;

it('another node replays exactly the missed events or refuses, with delays, losses and expiry', () => {
  const outcomes = { replayed: 0, refused: 0 };
  for (let seed = 1; seed <= 200; seed++) {
    let now = 1e12;
    const runtime = { ...new VirtualTime({ seed }).runtime, wall: () => now, mono: () => now };
    const below = (limit: number): number => Math.floor(runtime.random() * limit);
    const create = () => new EventLog<Stamp>(KEEP_MS, runtime);
    const [left, reached, senders] = [create(), create(), [create(), create(), create()]];
    const send = (count: number): Stamp[] =>
      Array.from({ length: count }, () => senders[below(3)]?.stamp() as Stamp);
    const arrive = (stamps: readonly Stamp[]): void => {
      for (const stamp of stamps) if (below(30) > 0) reached.add(stamp, stamp, 1);
    };
    let missed: Stamp[] = [];
    for (let round = 0; round < 5; round++) {
      for (const stamp of missed) left.add(stamp, stamp, 1);
      now += below(80_000);
      const stamps = send(1 + below(4));
      arrive(stamps);
      missed = stamps.filter(({ sender }) => sender !== stamps[0]?.sender);
      for (const stamp of stamps) if (!missed.includes(stamp)) left.add(stamp, stamp, 1);
    }
    const offset = left.offset();
    now += below(150_000);
    const later = send(below(5));
    arrive(later);
    for (const { head } of senders) reached.learn(head);
    const replay = reached.after(offset, any);
    outcomes[replay === undefined ? 'refused' : 'replayed']++;
    if (replay === undefined) continue;
    expect(replay.map(([stamp]) => stamp)).toEqual([...missed, ...later]);
    for (const [index, [, next]] of replay.entries())
      expect(reached.after(next, any)).toEqual(replay.slice(index + 1));
  }
  expect(outcomes.replayed).toBeGreaterThan(130);
  expect(outcomes.refused).toBeGreaterThan(10);
});

it.each<[string, (log: EventLog<number>) => void]>([
  ['the log was full', (log) => log.add(log.stamp(), 2, LOG_BYTES_MAX)],
  ['an event had no number', (log) => log.skip()],
])('refuses after %s, and refuses an invented offset', (_, happen) => {
  const log = new EventLog<number>(KEEP_MS, new VirtualTime().runtime);
  log.add(log.stamp(), 1, 1);
  const offset = log.offset();
  expect([offset, `${offset}0`, 'abc', '0'].map((text) => log.after(text, any))).toStrictEqual([
    [],
    undefined,
    undefined,
    undefined,
  ]);
  happen(log);
  expect(log.after(offset, any)).toBeUndefined();
});
