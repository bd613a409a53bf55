/**
 * A key shared by the nodes of one user on one machine, for clusters without a secret. Processes of other
 * users cannot join (W2). The first start creates it in a folder that only this user can open, like Erlang's
 * cookie.
 *
 * The place must not depend on environment variables: they differ between processes of one user, which would
 * then not find each other.
 */
import { randomBytes } from 'node:crypto';
import {
  chmodSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { dirname, join } from 'node:path';
import { messageOf } from '../support/unknown-value.js';

const FILE = 'key';

export type UserKey =
  | { readonly key: string; readonly folder: string }
  /** `isTaken`: another user owns the folder of the key, possibly to make this node start without one. */
  | { readonly problem: string; readonly isTaken: boolean };

/** Reads the key from the first place that has one or is writable. Otherwise returns the reason. */
export function userKey(folders: readonly string[] = places()): UserKey {
  const problems: string[] = [];
  let isTaken = false;
  for (const folder of folders) {
    try {
      if (!isThere(folder)) make(folder);
      if (isOwn(folder)) return { key: read(folder), folder };
      isTaken = true;
      problems.push(`${folder} belongs to another user`);
    } catch (error) {
      problems.push(messageOf(error));
    }
  }
  return { problem: problems.join('; '), isTaken };
}

/**
 * The home directory can be missing or read-only, as in containers. One of these places is usually writable.
 */
function places(): string[] {
  if (process.platform === 'win32') return [...home(), join(tmpdir(), 'nest-cluster')];
  const name = `nest-cluster-${process.getuid?.()}`;
  return [...home(), join('/tmp', name), join('/dev/shm', name)];
}

function home(): string[] {
  try {
    return [join(userInfo().homedir, '.cache', 'nest-cluster')];
  } catch {
    // This user has no entry, as in containers with an arbitrary user id.
    return [];
  }
}

function isThere(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false }) !== undefined;
}

function isOwn(folder: string): boolean {
  const found = lstatSync(folder);
  return found.isDirectory() && (process.getuid === undefined || found.uid === process.getuid());
}

function read(folder: string): string {
  // Kubernetes makes volumes accessible to a group when it mounts them.
  if ((lstatSync(folder).mode & 0o077) !== 0 && process.platform !== 'win32') chmodSync(folder, 0o700);
  const key = readFileSync(join(folder, FILE), 'utf8').trim();
  if (!/^[0-9a-f]{64}$/.test(key)) throw new Error(`${join(folder, FILE)} is damaged: delete ${folder}`);
  return key;
}

/** Creates folder and key atomically, unless they exist. */
function make(folder: string): void {
  const parent = dirname(folder);
  if (!isThere(parent)) mkdirSync(parent, { mode: 0o700 });
  const draft = mkdtempSync(`${folder}.`);
  try {
    writeFileSync(join(draft, FILE), randomBytes(32).toString('hex'), { mode: 0o600 });
    renameSync(draft, folder);
  } catch (error) {
    rmSync(draft, { recursive: true, force: true });
    if (!isThere(folder)) throw error;
  }
}
