// Writes the API report to api/, so that a review shows each change of the public API. Fails for an export that
// is no part of what the manual shows.
//
// node scripts/api/main.ts              updates the report
// node scripts/api/main.ts --check      fails if the report is outdated
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import {
  CompilerState,
  Extractor,
  ExtractorConfig,
  ExtractorLogLevel,
  type ExtractorMessage,
} from '@microsoft/api-extractor';
import type ts from 'typescript';
import { listEntryPoints } from '../manifest.ts';
import { namesOf } from './names.ts';
import { findUnshown, type Entry } from './surface.ts';

const { check } = parseArgs({ options: { check: { type: 'boolean' } } }).values;
const root = fileURLToPath(new URL('../..', import.meta.url));
const folder = join(root, 'api');
const scratch = mkdtempSync(join(tmpdir(), 'nest-cluster-api-'));
process.once('exit', () => rmSync(scratch, { recursive: true }));
const read = (path: string): string =>
  existsSync(path) ? readFileSync(path, 'utf8').replaceAll('\r\n', '\n') : '';

/** `protocol` and the `internal` entries say that any version may change them. The worker exports nothing. */
const entries = readdirSync(join(root, 'libs')).flatMap((lib) => {
  const home = join(root, 'libs', lib);
  return listEntryPoints(home)
    .filter(({ path }) => lib !== 'protocol' && !['./internal', './worker'].includes(path))
    .map(({ path, types }): Entry => ({
      name: lib + path.slice(1).replace('/', '-'),
      home,
      file: join(home, types),
    }));
});

function configOf({ name, home, file }: Entry): ExtractorConfig {
  const compilerOptions = {
    module: 'nodenext',
    strict: true,
    skipLibCheck: true,
    lib: ['ES2023'],
    types: ['node'],
  };
  const silent = { default: { logLevel: ExtractorLogLevel.None } };
  return ExtractorConfig.prepare({
    configObjectFullPath: undefined,
    packageJsonFullPath: join(home, 'package.json'),
    configObject: {
      projectFolder: home,
      mainEntryPointFilePath: file,
      bundledPackages: name.startsWith('core') ? ['@nest-cluster/protocol'] : [],
      compiler: { overrideTsconfig: { compilerOptions, files: [file] }, skipLibCheck: true },
      apiReport: {
        enabled: true,
        reportFileName: name,
        reportFolder: scratch,
        reportTempFolder: scratch,
        reportVariants: ['public'],
      },
      messages: {
        compilerMessageReporting: silent,
        extractorMessageReporting: silent,
        tsdocMessageReporting: silent,
      },
    },
  });
}

function fail(text: string): void {
  console.error(text);
  process.exitCode = 1;
}

function report(file: string, text: string): void {
  if (!check) writeFileSync(join(folder, file), text);
  else if (read(join(folder, file)) !== text)
    fail(`api/${file} is outdated: run npm run api, and review the difference`);
}

// One program for all packages: most of the time goes into the typings of Nest.
const compilerState = CompilerState.create(configOf(entries[0]!), {
  additionalEntryPoints: entries.map(({ file }) => file),
});
for (const entry of entries) {
  const messageCallback = (message: ExtractorMessage): void =>
    void (message.handled = message.logLevel !== ExtractorLogLevel.Error);
  const { succeeded } = Extractor.invoke(configOf(entry), {
    compilerState,
    localBuild: true,
    messageCallback,
  });
  if (succeeded) report(`${entry.name}.api.md`, read(join(scratch, `${entry.name}.public.api.md`)));
  else fail(`the typings of ${entry.name} cannot be read`);
}
const names = await namesOf(root);
report('names.txt', `${names.join('\n')}\n`);

const { count, unshown } = findUnshown(compilerState.program as ts.Program, entries, root);
console.log(`${count} public exports`);
if (unshown.length > 0)
  fail(
    `No page of the manual shows these exports, and no shown signature reaches them. Document or withdraw them:\n  ${unshown.join('\n  ')}`,
  );
