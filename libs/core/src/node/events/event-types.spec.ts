import { ClusterEvents } from './cluster-events.js';
import type { ListenedType } from './event-dispatcher.js';

it.each([
  ['refused', 'must be a type of event'],
  ['admitted', 'must be a type of event'],
  ['nodeup', 'nodeUp'],
  ['constructor', 'must be a type of event'],
])('refuses a listener of %s, which no event would reach', (type, advice) => {
  expect(() => new ClusterEvents().subscribe(type as ListenedType, () => undefined)).toThrow(advice);
});
