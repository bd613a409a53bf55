import { failureOf } from './failures.js';

it.each([
  ['Linux and macOS', 'ENOTDIR', 'must be a directory'],
  ['Windows', 'ENOENT', 'must be a directory'],
  ['Linux and macOS', 'EACCES', 'must be writable'],
  ['Windows', 'EPERM', 'must be writable'],
])('explains a directory that is refused as on %s with %s', (_, code, remedy) => {
  expect(failureOf(Object.assign(new Error(code), { code, syscall: 'mkdir' }))?.message).toContain(remedy);
});
