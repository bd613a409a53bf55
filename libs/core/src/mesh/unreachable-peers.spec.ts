import { ClusterWarnings } from '../node/warnings/warnings.js';
import { UnreachablePeers } from './unreachable-peers.js';

it('does not count the time in which its own event loop was blocked, because its view is that old', () => {
  const logger = { log: jest.fn(), warn: jest.fn() };
  const members = [{ node: { name: 'b', incarnation: 'b1' }, status: 'up', seen: false }];
  const node = { register: jest.fn(), running: { plane: { view: () => ({ members }) } } };
  const timers: (() => void)[] = [];
  const runtime = { background: (_ms: number, act: () => void) => (timers.push(act), () => undefined) };
  const fireAllTimers = (): void => timers.splice(0).forEach((act) => act());
  new UnreachablePeers(node as never, ClusterWarnings.to(logger), runtime as never);
  node.register.mock.calls[0][1].viewed();
  fireAllTimers();
  expect(logger.warn).not.toHaveBeenCalled();
  for (let second = 1; second < 30; second++) fireAllTimers();
  expect(logger.warn).toHaveBeenCalledTimes(1);
});
