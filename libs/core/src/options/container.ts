/** Recognises the process for which a container was started. Images often lack `NODE_ENV`, and their replicas are deployed all the same. */
import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import type { Environment } from '../backend/cluster-strategy.js';
import { isTestRunner } from './application-name.js';

/** Enough for an init process, a shell and npm, each with its threads. */
const FIRST_PIDS = 100;
/** Programs that only start the command of a container. npm writes its command into its title. */
const LAUNCHER =
  /^(tini(-static)?|dumb-init|docker-init|podman-init|catatonit|npm|pnpm|yarn)(\.[cm]?js)?( |$)/;
const SHELL = /^-?(a|ba|da|fi|k|z)?sh$/;

/** `/proc` may be that of the host, so only `innerId` is an id in the container. */
interface ProcessFacts {
  readonly id: string;
  readonly innerId: number;
  /** The number of nested namespaces of process ids in which it lives. */
  readonly depth: number;
  readonly parent: string;
  readonly session: string;
  readonly command: readonly string[];
}

export function isMainOfContainer(env: Environment): boolean {
  const { pid } = process;
  if (env['NODE_ENV']?.trim() || isTestRunner(env)) return false;
  const own = readProcess('self');
  if (own?.innerId !== pid) return pid < FIRST_PIDS;
  return !isStartedByHand(own) && (pid < FIRST_PIDS || hasOnlyLaunchers(own));
}

/** An entry script uses up the first ids if it migrates or waits for a server. Above them, an editor or the init of a host would look the same. */
function hasOnlyLaunchers(child: ProcessFacts): boolean {
  if (child.innerId === 1) return true;
  const parent = readProcess(child.parent);
  return parent !== undefined && isLauncher(parent.command) && hasOnlyLaunchers(parent);
}

function isLauncher([program = '', script = '']: readonly string[]): boolean {
  const name = program.startsWith('npm ') ? program : basename(program);
  return SHELL.test(name) || LAUNCHER.test(name === 'node' ? basename(script) : name);
}

/** In a new development container, such a process has a low id too. It comes from a prompt, or has entered from outside as with `docker exec`. */
function isStartedByHand(child: ProcessFacts): boolean {
  if (child.innerId === 1) return false;
  const parent = readProcess(child.parent);
  if (parent?.depth !== child.depth) return true;
  const isAdopted = child.session !== parent.session && child.session !== child.id;
  return isAdopted || isPrompt(parent.command) || isStartedByHand(parent);
}

/** A shell that has neither a script nor a command. */
function isPrompt([program = '', ...words]: readonly string[]): boolean {
  return SHELL.test(basename(program)) && words.every((word) => word.startsWith('-'));
}

function readProcess(id: string): ProcessFacts | undefined {
  try {
    const status = readFileSync(`/proc/${id}/status`, 'utf8');
    const readField = (name: string): readonly string[] =>
      new RegExp(`^${name}:\\s+(.+)`, 'm').exec(status)?.[1]?.split(/\s+/) ?? [];
    return {
      id: readField('Pid')[0] ?? '',
      innerId: Number(readField('NSpid').at(-1)),
      depth: readField('NSpid').length,
      parent: readField('PPid')[0] ?? '',
      session: readField('NSsid')[0] ?? '',
      command: readFileSync(`/proc/${id}/cmdline`, 'utf8').split('\0').filter(Boolean),
    };
  } catch {
    return undefined;
  }
}
