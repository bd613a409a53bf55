// Writes the API report to api/, and fails if something that a release offered is gone.
//
// node scripts/api/main.mjs              updates the report
// node scripts/api/main.mjs --check      fails if the report is outdated
// node scripts/api/main.mjs --release    also adds today's API to api/released.txt, which nothing shortens
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { CompilerState, Extractor, ExtractorConfig } from '@microsoft/api-extractor';
import { namesOf } from './names.mjs';
import { declareBareTypes, Uses } from './uses.mjs';

const { check, release } = parseArgs({
  options: { check: { type: 'boolean' }, release: { type: 'boolean' } },
}).values;
const root = fileURLToPath(new URL('../..', import.meta.url));
const folder = join(root, 'api');
const scratch = mkdtempSync(join(tmpdir(), 'nest-cluster-api-'));
process.once('exit', () => rmSync(scratch, { recursive: true }));
const read = (path) => (existsSync(path) ? readFileSync(path, 'utf8').replaceAll('\r\n', '\n') : '');

/** `protocol` and `core/internal` say that any version may change them. The worker exports nothing. */
const entries = readdirSync(join(root, 'libs')).flatMap((lib) => {
  const home = join(root, 'libs', lib);
  const { exports = {} } = JSON.parse(read(join(home, 'package.json')) || '{}');
  return Object.entries(exports)
    .filter(
      ([path, target]) => target.import && lib !== 'protocol' && !['./internal', './worker'].includes(path),
    )
    .map(([path, target]) => ({
      name: lib + path.slice(1).replace('/', '-'),
      home,
      file: join(home, target.import.types),
    }));
});

function configOf({ name, home, file }) {
  const compilerOptions = {
    module: 'nodenext',
    strict: true,
    skipLibCheck: true,
    lib: ['ES2023'],
    types: ['node'],
  };
  const silent = { default: { logLevel: 'none' } };
  return ExtractorConfig.prepare({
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

function fail(text) {
  console.error(text);
  process.exitCode = 1;
}

function report(file, text) {
  if (!check) writeFileSync(join(folder, file), text);
  else if (read(join(folder, file)) !== text)
    fail(`api/${file} is outdated: run npm run api, and review the difference`);
}

const released = readFileSync(join(folder, 'released.txt'), 'utf8').split(/\r?\n/).filter(Boolean);
const bareTypes = join(scratch, 'bare-types.d.mts');
writeFileSync(bareTypes, declareBareTypes(released, entries));

// One program for all packages: most of the time goes into the typings of Nest.
const compilerState = CompilerState.create(configOf(entries[0]), {
  additionalEntryPoints: [...entries.map(({ file }) => file), bareTypes],
});
for (const entry of entries) {
  const messageCallback = (message) => void (message.handled = message.logLevel !== 'error');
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

const uses = new Uses(compilerState.program, entries, bareTypes);
const gone = released.filter((line) => !names.includes(line) && !uses.has(line));
if (gone.length > 0)
  fail(`A release offered these. Restore them, as deprecated aliases if need be:\n  ${gone.join('\n  ')}`);
else if (release)
  report('released.txt', `${[...new Set([...released, ...names, ...uses.all()])].join('\n')}\n`);
