import type { NodeInfo } from '../node.js';
import { RegisterContext } from './context.js';
import { Followers } from './followers.js';
import { REGISTER_DEFAULTS } from './machine.js';
import { Seating } from './seating.js';

const TOKEN = 7;
const nodeOf = (name: string) => ({ name, incarnation: name }) as NodeInfo;
const [a, b, c, spare] = [nodeOf('a'), nodeOf('b'), nodeOf('c'), nodeOf('spare')];

/** The voters are a, b and c. The first one leads, with a lease in an engine. */
function leader(...linked: NodeInfo[]) {
  const options = { sizeMin: 1, votersMax: 3, engineLeaseMs: () => 2_000 };
  const context = new RegisterContext({
    self: a,
    list: options,
    options: REGISTER_DEFAULTS,
    leads: () => true,
  });
  const { seats, peers, table } = context;
  seats.onListStored({
    token: TOKEN,
    list: { version: 1, author: a.incarnation, lockMs: 0, voters: [a, b, c] },
  });
  for (const node of linked) peers.set(node.incarnation, node);
  let version = 0;
  const append = () => void (table.position = { term: TOKEN, version: ++version });
  append();
  const followers = new Followers(context);
  const seating = new Seating(context, options, TOKEN, followers, append);
  /** The nodes whose stores consent to each proposal. */
  const prepared = new Set([a, ...linked]);
  const dismissed: string[] = [];
  const review = () => {
    seating.review();
    for (const { incarnation } of prepared) seats.consents.set(incarnation, seats.proposalId);
    seating.review();
    const effects = context.take();
    for (const effect of effects)
      if (effect.type === 'send' && effect.message.type === 'unseated') dismissed.push(...effect.to);
    return [...new Set(effects.map(({ type }) => type))].filter(
      (type) => type !== 'send' && type !== 'prepare',
    );
  };
  const ack = (...nodes: NodeInfo[]) => {
    for (const { incarnation } of nodes) followers.ack(incarnation, version);
    return review();
  };
  const lose = (...nodes: NodeInfo[]) => {
    for (const { incarnation } of nodes) {
      peers.delete(incarnation);
      followers.forget(incarnation);
    }
    const atOnce = review();
    context.now = { mono: seating.nextDeadline, wall: 0 };
    return [...atOnce, ...review()];
  };
  const settle = () => {
    ack(...linked);
    seats.onListStored({ token: TOKEN, list: seats.pending });
    review();
  };
  review();
  return { prepared, dismissed, seats, review, ack, lose, settle };
}

it('V7: a leader steps down if it loses the voters before it has written the list', () => {
  expect(leader(b, c).lose(b, c)).toEqual(['stepDown']);
});

it('V7: a leader continues alone, with a report, if its term began without the voters', () => {
  expect(leader().lose()).toEqual(['lost', 'keepList']);
});

it('V7: a lost majority is reported although its voters are noticed one by one', () => {
  const { seats, ack, lose, settle } = leader(b, c, spare);
  seats.wishes.set(spare.incarnation, 'now');
  settle();
  expect([...lose(b), ...ack(spare)]).toEqual([]);
  expect(lose(c)).toEqual(['lost', 'keepList']);
});

it('V2: a voter leaves the list only after those that stay have answered again', () => {
  const { seats, review, ack, settle } = leader(b, c);
  settle();
  seats.wishes.set(a.incarnation, 'never');
  expect([...review(), ...ack(b)]).toEqual([]);
  expect(ack(c)).toEqual(['keepList']);
});

it('S2: the list changes only after most voters have brought their plain entries to the next ones', () => {
  const { seats, prepared, review, ack, settle } = leader(b, c);
  settle();
  for (const node of [b, c]) prepared.delete(node);
  seats.recordWish(c.incarnation, 'never');
  expect([...review(), ...ack(b, c)]).toEqual([]);
  prepared.add(b);
  expect([...review(), ...ack(b, c)]).toEqual(['keepList']);
});

it('V2: a node that shuts down while its seat is on its way may go only after it has lost that seat', () => {
  const { seats, dismissed, review, ack, lose, settle } = leader(b, c, spare);
  seats.recordWish(spare.incarnation, 'now');
  settle();
  expect([...lose(c), ...ack(b, spare)]).toEqual(['keepList']);
  seats.recordWish(spare.incarnation, 'never');
  review();
  settle();
  expect([seats.list?.voters.length, dismissed]).toEqual([3, []]);
  settle();
  expect([seats.list?.voters.length, dismissed]).toEqual([2, ['spare']]);
});
