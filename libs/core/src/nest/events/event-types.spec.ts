import { ClusterEvents, type ListenedType } from './cluster-events.js';

it.each([
  ['refused', 'must be a type of event'],
  ['admitted', 'must be a type of event'],
  ['nodeup', 'nodeUp'],
  ['constructor', 'must be a type of event'],
])('refuses a listener of %s, which no event would reach', (type, advice) => {
  expect(() => new ClusterEvents().subscribe(type as ListenedType, () => undefined)).toThrow(advice);
});
