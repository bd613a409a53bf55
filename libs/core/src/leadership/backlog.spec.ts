import { seededRandom } from '@nest-cluster/protocol';
import { Backlog, type Change } from './backlog.js';

const change = (subject: string, version: string | number): Change<string> => ({
  subject,
  version: String(version),
  event: `${subject}${version}`,
});

function fill(...events: string[]): Backlog<Change<string>> {
  const backlog = new Backlog<Change<string>>();
  for (const event of events) backlog.add(change(event[0]!, event.slice(1)));
  return backlog;
}

function empty(backlog: Backlog<Change<string>>): string[] {
  const events: string[] = [];
  for (let next = backlog.take(); next; next = backlog.take()) {
    events.push(next.event);
    backlog.finish(next);
  }
  return events;
}

describe('L11: a backlog', () => {
  it('keeps each event in its order, and returns a released one again', () => {
    const backlog = fill('a1', 'b1', 'a2');
    backlog.take();
    backlog.release();
    expect(empty(backlog)).toEqual(['a1', 'b1', 'a2']);
  });

  it('ends an event and the earlier ones of its subject by a receipt', () => {
    const backlog = fill('a1', 'b1', 'a2', 'a3');
    backlog.takeReceipt('a', '2', false);
    expect(empty(backlog)).toEqual(['b1', 'a3']);
  });

  it('ends an event whose receipt came first, but only once', () => {
    const backlog = fill('a1');
    backlog.takeReceipt('a', '2', false);
    backlog.add(change('a', 2));
    expect(backlog.size).toBe(0);
    backlog.add(change('a', 2));
    expect(empty(backlog)).toEqual(['a2']);
  });

  it('does not let the receipts of a return that it has missed end the next departure', () => {
    const backlog = fill();
    backlog.takeReceipt('n', '-', false);
    backlog.takeReceipt('n', '+', true);
    backlog.add(change('n', '-'));
    expect(empty(backlog)).toEqual(['n-']);
  });

  it('repeats a finished event if the listener has got an older one since', () => {
    const backlog = fill('a1');
    backlog.takeReceipt('a', '2', false);
    expect(empty(backlog)).toEqual(['a1']);
    backlog.add(change('a', 2));
    expect(empty(backlog)).toEqual(['a2']);
  });

  it('forgets a receipt whose event never came', () => {
    const backlog = fill();
    backlog.takeReceipt('a', '1', false);
    backlog.age();
    backlog.age();
    backlog.add(change('a', 1));
    expect(empty(backlog)).toEqual(['a1']);
  });

  it('keeps the running event and the latest one of each subject when it is full', () => {
    const backlog = fill('a0');
    const running = backlog.take()!;
    for (let key = 0; key < 30_000; key++) backlog.add(change(`k${key}`, 1));
    expect([1, 2, 3].map((version) => backlog.add(change('a', version)))).toEqual([true, false, false]);
    backlog.finish(running);
    const events = empty(backlog);
    expect([events.length, events.at(-1)]).toEqual([30_001, 'a3']);
  });

  it('leaves the listener with the latest version of each key, although nodes skip events and receipts get lost', () => {
    for (let seed = 1; seed <= 300; seed++) {
      const random = seededRandom(seed);
      const draw = (count: number): number => Math.floor(random() * count);
      const writes = Array.from({ length: 30 }, (_, version) => change('abc'[draw(3)]!, version));
      const latest = new Map(writes.map(({ subject, version }) => [subject, version]));
      const nodes = [0, 1, 2].map(() => ({ backlog: fill(), at: 0, sees: new Map<string, string>() }));
      const handled = new Map<string, string>();
      let leader = nodes[0]!;
      const see = (node: typeof leader): void => {
        const write = writes[node.at++];
        if (write === undefined || (latest.get(write.subject) !== write.version && draw(4) === 0)) return;
        node.sees.set(write.subject, write.version);
        node.backlog.add({ ...write });
      };
      const work = (): void => {
        const next = leader.backlog.take();
        if (next === undefined) return;
        handled.set(next.subject, next.version);
        leader.backlog.finish(next);
        for (const { backlog, sees } of nodes)
          if (backlog !== leader.backlog && draw(5) > 0)
            backlog.takeReceipt(next.subject, next.version, sees.get(next.subject) === next.version);
      };
      // A node leads once, because a repetition may follow a later event of another leader.
      for (const node of nodes) {
        leader = node;
        for (let step = draw(60); step > 0; step--) (draw(3) === 0 ? work : see)(nodes[draw(3)]!);
        if (node !== nodes[2]) continue;
        while (leader.at < writes.length) see(leader);
        while (leader.backlog.size > 0) work();
      }
      expect([seed, handled]).toEqual([seed, latest]);
    }
  });
});
