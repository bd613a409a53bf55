import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const LIBS = join(__dirname, '../../libs');

it("no package logs with Nest's own Logger: TextLogger keeps the texts of users on one line", () => {
  const sources = readdirSync(LIBS)
    .flatMap((lib) =>
      readdirSync(join(LIBS, lib, 'src'), { recursive: true }).map((file) => join(lib, 'src', String(file))),
    )
    .filter((path) => /(?<!\.spec|\.fixture)\.ts$/.test(path));
  expect(sources.filter((path) => readFileSync(join(LIBS, path), 'utf8').includes('new Logger('))).toEqual(
    [],
  );
});
