/** The specs in `test/backends` run on the mesh and on each engine. */
export const IS_ENGINE = process.env['TEST_BACKEND'] === 'engine';

/** For a promise that only the mesh makes. CI counts a skipped test as failed, unless its name says that it does not apply. */
export function itOnMesh(name: string, test: () => Promise<void>): void {
  if (IS_ENGINE) it.skip(`${name} (does not apply: only the mesh promises it)`, test);
  else it(name, test);
}
