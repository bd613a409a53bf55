/** Files that contain the value of a setting, such as a secret. Variables name them. */
import { accessSync, constants, readFileSync, statSync } from 'node:fs';
import type { Setting } from '../support/setting-reader.js';
import { savedText } from '../support/saved-text.js';
import { codeOf, messageOf } from '../support/unknown-value.js';
import type { OptionReader } from './option-reader.js';

/** Undefined if the variable is not set, or if the file cannot be read, which is reported. */
export function readSettingFile(
  reader: OptionReader,
  { option, variable = '' }: Setting,
): Buffer | undefined {
  const path = reader.variable(variable);
  if (path === undefined) return undefined;
  try {
    return readFileSync(path);
  } catch (error) {
    // The variable may contain the secret itself by mistake.
    const shown = /^(?:[.~]*|[a-z]:)[/\\][\w./\\ -]*$/i.test(path) ? path : 'the path in the variable';
    reader.problem({ option, variable, given: path }, `in a readable file: ${codeOf(error)} for ${shown}`);
    return undefined;
  }
}

/** Undefined if the bytes are no text, which is reported. */
export function decodeSetting(reader: OptionReader, setting: Setting, bytes: Uint8Array): string | undefined {
  try {
    return savedText(bytes);
  } catch (error) {
    reader.problem({ ...setting, given: '(hidden)' }, `a text, but ${messageOf(error)}`);
    return undefined;
  }
}

const OTHERS = 0o077;

/**
 * True if `chmod 600` would keep other users from the file. This process must own it: otherwise it could no
 * longer read it. Secrets of Kubernetes and Docker are on read-only mounts, and cannot be changed.
 */
export function isExposed(path: string): boolean {
  try {
    const { uid, mode } = statSync(path);
    return uid === process.getuid?.() && (mode & OTHERS) !== 0 && !isReadOnlyMount(path);
  } catch {
    return false;
  }
}

function isReadOnlyMount(path: string): boolean {
  try {
    accessSync(path, constants.W_OK);
    return false;
  } catch (error) {
    return codeOf(error) === 'EROFS';
  }
}
