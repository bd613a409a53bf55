import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { userKey } from './user-key.js';
import { IS_POSIX } from '../support/platform.fixture.js';

let folder: string;
beforeEach(() => (folder = mkdtempSync(join(tmpdir(), 'user-key-'))));
afterEach(() => rmSync(folder, { recursive: true }));

const keyIn = (...folders: string[]): string => {
  const found = userKey(folders);
  if (!('key' in found)) throw new Error(found.problem);
  return found.key;
};

describe('the key of a user', () => {
  it('is created once, and only this user can read it', () => {
    const place = join(folder, 'cache', 'nest-cluster');
    const key = keyIn(place);
    expect(key).toMatch(/^[0-9a-f]{64}$/);
    expect(keyIn(place)).toBe(key);
    if (IS_POSIX) expect(statSync(place).mode & 0o777).toBe(0o700);
    if (IS_POSIX) expect(statSync(join(place, 'key')).mode & 0o777).toBe(0o600);
    expect(readdirSync(join(folder, 'cache'))).toEqual(['nest-cluster']);
  });

  it('is stored elsewhere without a home directory', () => {
    const place = join(folder, 'nest-cluster-7');
    const missing = join(folder, 'no', 'home', 'nest-cluster');
    expect(keyIn(missing, place)).toBe(keyIn(place));
    expect(existsSync(join(folder, 'no'))).toBe(false);
  });

  if (IS_POSIX)
    it('gets its permissions back if a volume was opened to a group', () => {
      const place = join(folder, 'nest-cluster');
      const key = keyIn(place);
      chmodSync(place, 0o770);
      expect(keyIn(place)).toBe(key);
      expect(statSync(place).mode & 0o777).toBe(0o700);
    });

  if (IS_POSIX)
    it('is not read from a folder of another user, which is reported differently from an unwritable place', () => {
      const place = join(folder, 'nest-cluster');
      mkdirSync(place);
      writeFileSync(join(place, 'key'), 'a'.repeat(64));
      const getuid = jest.spyOn(process, 'getuid').mockReturnValue(54_321);
      expect(userKey([place])).toMatchObject({
        isTaken: true,
        problem: expect.stringContaining(place) as string,
      });
      getuid.mockRestore();
      expect(userKey([join(folder, 'no', 'home', 'x')])).toMatchObject({ isTaken: false });
    });

  it('is rejected if it is damaged', () => {
    const place = join(folder, 'nest-cluster');
    keyIn(place);
    writeFileSync(join(place, 'key'), '');
    expect(userKey([place])).toMatchObject({ problem: expect.stringContaining('damaged') as string });
  });
});
