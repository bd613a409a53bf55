import { topicMatcher } from '@nest-cluster/core/internal';
import { globOf } from './patterns.js';

it.each([
  ['nats', 'a.*', ['a.b', 'a.bc'], ['a', 'a.', 'a.b.c', 'xa.b']],
  ['nats', '*.b.>', ['a.b.c', 'a.b.c.d'], ['a.b', 'a.a.b.c']],
  ['nats', 'a+?:*', ['a+?:', 'a+?:b.c'], ['abc:d']],
  ['redis', 'a.*', ['a.', 'a.b.c'], ['a']],
  ['redis', '?[a-c][^x]+\\*', ['😀by+*'], ['1dy+*', '1bx+*', '1byy*', '1by+z']],
  ['redis', `${'*a'.repeat(30)}b`, [`${'a'.repeat(30)}b`], ['a'.repeat(200)]],
] as const)('with the wildcards of %s, %s matches %j', (wildcards, pattern, matching, others) => {
  expect([...matching, ...others].filter(topicMatcher(globOf(pattern, wildcards) ?? ''))).toEqual(matching);
});

it('objects have no wildcards, and neither has TCP', () => {
  expect([globOf('{"cmd":"*"}', 'nats'), globOf('a.*', 'none')]).toEqual([undefined, undefined]);
});
