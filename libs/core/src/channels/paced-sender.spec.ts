import type { Incarnation } from '@nest-cluster/protocol';
import { PacedSender } from './paced-sender.js';

const [JOINING, OTHER] = ['a', 'b'] as [Incarnation, Incarnation];
const frame = (id: number): Uint8Array => new Uint8Array(200_000).fill(id, 0, 1);

describe('the parts of a large state', () => {
  let sent: unknown[];
  let backlog: number;
  let next: (() => void) | undefined;
  let sender: PacedSender;

  beforeEach(() => {
    [sent, backlog] = [[], 0];
    const soon = (act: () => void) => {
      next = act;
      return () => (next = undefined);
    };
    sender = new PacedSender(
      { send: (_, [id]) => sent.push(id), backlog: () => backlog },
      { soon, background: (_, act) => soon(act) },
    );
    for (const id of [1, 2, 3, 4, 5]) sender.send(JOINING, () => frame(id));
  });

  it('take several turns, and delay only later messages to the same peer', () => {
    sender.send(JOINING, frame(6));
    sender.send(OTHER, frame(0));
    expect(sent).toEqual([1, 2, 0]);
    next?.();
    expect(sent).toEqual([1, 2, 0, 3, 4]);
    next?.();
    expect(sent).toEqual([1, 2, 0, 3, 4, 5, 6]);
  });

  it('wait for a slow peer, but not with unlimited memory', () => {
    backlog = 2e6;
    next?.();
    expect(sent).toEqual([1, 2]);
    for (let id = 6; id <= 100; id++) sender.send(JOINING, frame(id));
    next?.();
    expect(sent).toEqual(Array.from({ length: 59 }, (_, index) => index + 1));
  });

  it('do not reach the next link', () => {
    sender.drop(JOINING);
    sender.send(JOINING, frame(9));
    expect([sent, next]).toEqual([[1, 2, 9], undefined]);
  });
});
