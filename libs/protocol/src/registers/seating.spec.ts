import type { NodeInfo } from '../node.js';
import { RegisterContext } from './context.js';
import { Followers } from './followers.js';
import { REGISTER_DEFAULTS } from './machine.js';
import { Seating } from './seating.js';

const TOKEN = 7;
const nodeOf = (name: string) => ({ name, incarnation: name }) as NodeInfo;

it.each([
  ['steps down if it loses the voters before it has written the list', true, ['stepDown']],
  ['continues alone, with a report, if its term began without them', false, ['lost', 'keepList']],
])('V7: a leader with a lease in an engine %s', (_, wasLinked, effects) => {
  const [self, ...others] = [nodeOf('a'), nodeOf('b'), nodeOf('c')] as const;
  const list = { sizeMin: 1, votersMax: 3, engineLeaseMs: () => 2_000 };
  const context = new RegisterContext({ self, list, options: REGISTER_DEFAULTS, leads: () => true });
  const voters = [self, ...others];
  context.seats.kept({ token: TOKEN, list: { version: 1, author: self.incarnation, lockMs: 0, voters } });
  if (wasLinked) for (const other of others) context.peers.set(other.incarnation, other);
  const seating = new Seating(context, list, TOKEN, new Followers(context));
  seating.review();
  context.peers.clear();
  seating.review();
  context.now = { mono: seating.nextDeadline, wall: 0 };
  seating.review();
  expect(context.take().map(({ type }) => type)).toEqual(effects);
});
