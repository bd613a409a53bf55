/**
 * The checksums in the last line of an export. `sha256` covers the lines as they were written. It can be checked after a formatter has changed
 * spaces or escapes, because writing a parsed record again gives its original line. `sorted` also survives a new order of the fields.
 */
import { createHash } from 'node:crypto';
import { isRecord } from '../../support/unknown-value.js';

export class Checksums {
  private readonly lines = createHash('sha256');
  private readonly sorted = createHash('sha256');

  /** Returns the line of the record. It is ASCII, so a shell that converts between code pages cannot damage it. */
  addRecord(fields: object): string {
    const line = `${JSON.stringify(fields).replace(/[^ -~]/g, escapeChar)}\n`;
    this.lines.update(line);
    this.sorted.update(JSON.stringify(fields, sortFields));
    return line;
  }

  finish(): { readonly sha256: string; readonly sorted: string } {
    const sha256 = this.lines.digest('hex');
    return { sha256, sorted: this.finishSorted(sha256) };
  }

  /** Exports of version 0.1 have no `sorted`. */
  matches(sha256: unknown, sorted: unknown): boolean {
    return (
      typeof sha256 === 'string' &&
      (sha256 === this.lines.digest('hex') || sorted === this.finishSorted(sha256))
    );
  }

  private finishSorted(sha256: string): string {
    return this.sorted.update(sha256).digest('base64url');
  }
}

function escapeChar(char: string): string {
  return `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

function sortFields(_name: string, value: unknown): unknown {
  if (!isRecord(value) || Array.isArray(value)) return value;
  const names = Object.keys(value);
  return names.length < 2 ? value : Object.fromEntries(names.sort().map((name) => [name, value[name]]));
}
