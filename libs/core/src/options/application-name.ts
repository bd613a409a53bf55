/** Finds the name of the application that this process runs: the name in the nearest `package.json`. */
import { readFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import type { Environment } from '../backend/cluster-strategy.js';
import { isObject } from '../support/unknown-value.js';

/** Script and working directory of the process. */
export interface ProcessPlace {
  readonly script: string | undefined;
  readonly folder: string;
}

interface NamedPackage {
  readonly name: string;
  readonly version?: unknown;
  readonly folder: string;
}

function thisProcess(): ProcessPlace {
  return { script: process.argv[1], folder: process.cwd() };
}

/**
 * Name in the nearest `package.json` of the script, or else of the working directory. An installed script,
 * such as PM2 or a test runner, runs the application in the working directory.
 */
export function applicationName(place: ProcessPlace = thisProcess()): string | undefined {
  return applicationPackage(place)?.name;
}

/** The version in the same file. */
export function applicationVersion(place: ProcessPlace = thisProcess()): string | undefined {
  const version = applicationPackage(place)?.version;
  return typeof version === 'string' ? version : undefined;
}

/** The path of the script within its package, which a deploy keeps. Empty if an installed script runs the application. */
export function applicationScript(place: ProcessPlace = thisProcess()): string {
  const { script } = place;
  if (script === undefined || isInstalled(script)) return '';
  const folder = nearestPackage(dirname(script))?.folder ?? dirname(script);
  // Node also finds a script without its extension.
  return relative(folder, script).replace(/\.[cm]?[jt]s$/u, '');
}

function applicationPackage({ script, folder }: ProcessPlace): NamedPackage | undefined {
  if (script === undefined || isInstalled(script)) return nearestPackage(folder);
  return nearestPackage(dirname(script)) ?? nearestPackage(folder);
}

function isInstalled(script: string): boolean {
  return script.split(sep).includes('node_modules');
}

/** Most runners set a variable. Processes that a test starts inherit it, but run their own script. */
export function isTestRunner(env: Environment, { script }: ProcessPlace = thisProcess()): boolean {
  if (/node_modules[\\/](\.bin[\\/])?_?(mocha|jasmine)\b/.test(script ?? '')) return true;
  // The runner of Node starts each test file as a script.
  if (env.NODE_TEST_CONTEXT !== undefined && /[.\-_](test|spec)\.[cm]?[jt]s$/.test(script ?? '')) return true;
  if (env.JEST_WORKER_ID === undefined && env.VITEST === undefined) return false;
  return script === undefined || isInstalled(script);
}

function nearestPackage(from: string): NamedPackage | undefined {
  for (let folder = from, below = ''; folder !== below; below = folder, folder = dirname(folder)) {
    try {
      const found: unknown = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
      if (isObject(found) && 'name' in found && typeof found.name === 'string')
        return { ...found, name: found.name, folder };
    } catch {
      // Not here: try the parent directory.
    }
  }
  return undefined;
}
