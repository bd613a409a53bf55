/** Runs specs of a release, as it has them, against the sources of this checkout. */
import { spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { FASTEST_NODE } from '../../support/days.js';
import { unpackRelease } from '../../support/release.js';
import { listSpecs } from '../../../scripts/test-tiers.mjs';
import { hashSpec, PRODUCT } from './twins.js';

const root = join(__dirname, '../../..');
export const RUN_MS = 900_000;
/** The specs of this checkout, and those of releases that have run. */
const covered = new Set(listSpecs().map((path) => hashSpec(root, path)));

export interface Outcome {
  /** The path of the spec without its ending, and the full name of the test. Only the path if the spec cannot be loaded. */
  readonly test: string;
  readonly failure: string | undefined;
}

interface Report {
  readonly testResults: readonly {
    readonly name: string;
    readonly status: string;
    readonly message: string;
    readonly assertionResults: readonly { fullName: string; status: string; failureMessages: string[] }[];
  }[];
}

/** `specs` matches whole paths without their ending. A spec is left out if an equal one is covered. */
export function runReleasedSpecs(version: string, specs: string): readonly Outcome[] {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'nest-cluster-release-')));
  try {
    unpackRelease(version, folder);
    const pattern = new RegExp(`^(${specs})[.]spec[.]ts$`);
    const matching = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((path) =>
      pattern.test(path),
    );
    if (matching.length === 0) throw new Error(`no spec of ${version} matches ${specs}`);
    const own = matching.filter((path) => covered.size < covered.add(hashSpec(folder, path)).size);
    process.stdout.write(
      `${version}: ${matching.length - own.length} of ${matching.length} specs equal later ones\n`,
    );
    if (own.length === 0) return [];
    linkSources(folder);
    const output = join(folder, 'report.json');
    const args = [
      '-i',
      '-c',
      join(__dirname, 'jest.config.mjs'),
      '--json',
      '--outputFile',
      output,
      '--forceExit',
    ];
    const { error } = spawnSync(
      FASTEST_NODE,
      [join(root, 'node_modules/jest/bin/jest.js'), ...args, ...own],
      {
        cwd: folder,
        env: { ...process.env, RELEASE: folder },
        stdio: ['ignore', 'ignore', 'inherit'],
        timeout: RUN_MS,
      },
    );
    if (!existsSync(output)) throw new Error('Jest has written no report', { cause: error });
    const outcomes = outcomesOf(JSON.parse(readFileSync(output, 'utf8')) as Report, folder);
    const silent = own.filter(
      (path) => !outcomes.some(({ test }) => test.startsWith(path.replace('.spec.ts', ''))),
    );
    return [...outcomes, ...silent.map((test) => ({ test, failure: 'none of its tests has run' }))];
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Specs import their own package by relative paths, so each source of the release becomes a link to today's. */
function linkSources(folder: string): void {
  for (const path of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
    if (!PRODUCT.test(path)) continue;
    rmSync(join(folder, path));
    if (existsSync(join(root, path))) symlinkSync(join(root, path), join(folder, path));
  }
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'));
}

function outcomesOf({ testResults }: Report, folder: string): readonly Outcome[] {
  return testResults.flatMap(({ name, status, message, assertionResults }) => {
    const path = relative(folder, name).replace('.spec.ts', '');
    const outcomes = assertionResults
      .filter((result) => result.status !== 'pending')
      .map(({ fullName, failureMessages: [failure] }) => ({
        test: `${path}: ${fullName}`,
        failure: failure && stripVTControlCharacters(failure),
      }));
    const hasFailedOutside = status === 'failed' && outcomes.every(({ failure }) => failure === undefined);
    return hasFailedOutside ? [{ test: path, failure: stripVTControlCharacters(message) }] : outcomes;
  });
}
