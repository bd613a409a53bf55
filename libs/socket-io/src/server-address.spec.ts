import { numberingOf } from './numbered-servers.js';
import { correspondingPort } from './server-address.js';

it.each([
  [['81', '0'], ['0'], [undefined, '0']],
  [
    ['81', '82'],
    ['82', '81'],
    ['81', '82'],
  ],
  [
    ['0', '81', '82'],
    ['91', '92', '0'],
    ['0', '91', '92'],
  ],
  [['81', '82'], ['91'], [undefined, undefined]],
])('of servers with one path, the ports %j reach of %j: %j', (ports, own, reached) => {
  expect(ports.map((port) => correspondingPort({ path: '/io', port, ports }, own))).toStrictEqual(reached);
});

it.each([
  [
    ['', ''],
    ['/a', '/b'],
    [0, 1],
  ],
  [[''], ['/a', '/b'], [undefined]],
  [['/b/?EIO=4'], ['/a', '/b'], [1]],
  [
    ['/a/b?EIO=4', ''],
    ['/a', '/a/b'],
    [1, undefined],
  ],
  [['/a/?EIO=4'], ['/a', '/a'], [undefined]],
])('numbered servers with clients at %j are of %j: %j', (urls, paths, numbers) => {
  expect(numberingOf(urls, paths)).toStrictEqual(numbers);
});
