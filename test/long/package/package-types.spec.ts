/** The entry points of each tarball, as publint and attw see them. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { packInto, run } from '../../support/packing.js';

const ROOT = join(__dirname, '../../..');
const PACKAGES = readdirSync(join(ROOT, 'libs'));

jest.setTimeout(10 * 60_000);

let workshop: string;
let tarballs: string[];

beforeAll(() => {
  workshop = mkdtempSync(join(tmpdir(), 'nest-cluster-types-'));
  tarballs = packInto(workshop, PACKAGES);
});

afterAll(() => rmSync(workshop, { recursive: true, force: true }));

it.each(PACKAGES)('%s resolves with its types in every module system', (name) => {
  const tarball = tarballs[PACKAGES.indexOf(name)] ?? '';
  const look = (tool: string, ...args: string[]) => run(ROOT, join(ROOT, 'node_modules/.bin', tool), args);
  expect(tarball).toContain(`nest-cluster-${name}-`);
  expect(() => look('publint', 'run', tarball, '--strict')).not.toThrow();
  expect(() => look('attw', tarball, '--no-definitely-typed', '--no-emoji')).not.toThrow();
});
