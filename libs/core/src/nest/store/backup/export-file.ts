/**
 * Format 1 of an export (R8): lines of JSON. A header, the entries, the records of jobs, and a last line with the number of these items and the
 * SHA-256 of all lines before it. The text is ASCII, so a shell that converts between code pages cannot damage it.
 */
import { createHash } from 'node:crypto';
import { ClusterError } from '@nest-cluster/protocol';
import { nextTurn } from '../../../ports/in-turns.js';
import type { Runtime } from '../../../ports/runtime.js';
import { isRecord, messageOf } from '../../../ports/unknown-value.js';
import { fromJson, toJson } from './json-value.js';

export interface EntryItem {
  readonly type: 'entry';
  readonly key: string;
  readonly value: unknown;
  /** Wall clock in milliseconds. */
  readonly expiresAt?: number | undefined;
  readonly conditional?: boolean | undefined;
}

export type Item = EntryItem | { readonly type: 'job'; readonly key: string; readonly value: unknown };

/** The items of one turn. `digest` covers the file up to the last of them. */
export interface Batch {
  readonly items: readonly Item[];
  readonly digest: string;
}

const HEADER = 'nest-cluster-export';
const FORMAT = 1;
const BATCH_ITEMS = 256;
const BATCH_CHARS = 256 * 1024;

/** `about`: fields of the header for people and progress bars. An import ignores them. */
export async function* writeExport(
  about: object,
  items: Iterable<Item>,
  runtime: Runtime,
): AsyncGenerator<string> {
  const hash = createHash('sha256');
  let text = lineOf({ type: HEADER, format: FORMAT, ...about });
  let count = 0;
  for (const item of items) {
    text += lineOf({ ...item, value: toJson(item.value) });
    if (++count % BATCH_ITEMS !== 0 && text.length < BATCH_CHARS) continue;
    hash.update(text);
    yield text;
    text = '';
    await nextTurn(runtime);
  }
  yield text + lineOf({ type: 'end', count, sha256: hash.update(text).digest('hex') });
}

/** Equal files give equal batches. Throws `CLUSTER_IMPORT_INVALID`, at the latest in place of the last batch. */
export async function* readExport(
  slices: AsyncIterable<readonly string[]>,
  runtime: Runtime,
): AsyncGenerator<Batch> {
  const parser = new ExportParser();
  try {
    for await (const lines of slices) {
      for (const line of lines) {
        parser.add(line.trim());
        if (parser.isBatchFull) yield parser.takeBatch();
      }
      await nextTurn(runtime);
    }
  } catch (cause) {
    throw cause instanceof ClusterError ? cause : invalidFile(`cannot be read: ${messageOf(cause)}`, cause);
  }
  parser.end();
  yield parser.takeBatch();
}

export function invalidFile(problem: string, cause?: unknown): ClusterError {
  return new ClusterError('CLUSTER_IMPORT_INVALID', `the file ${problem}`, { cause });
}

class ExportParser {
  private state: 'header' | 'items' | 'ended' = 'header';
  private readonly hash = createHash('sha256');
  private readonly items: Item[] = [];
  private chars = 0;
  private lines = 0;
  private count = 0;

  get isBatchFull(): boolean {
    return this.items.length >= BATCH_ITEMS || this.chars >= BATCH_CHARS;
  }

  add(line: string): void {
    this.lines++;
    if (line === '') return;
    if (this.state === 'ended')
      throw invalidFile(`goes on after its end, in line ${this.lines}; import each export by itself`);
    const fields = fieldsOf(line);
    if (this.state === 'header') this.readHeader(fields, line);
    else if (fields['type'] === 'end') this.readEnd(fields);
    else this.readItem(fields);
    this.hash.update(`${line}\n`);
    this.chars += line.length;
  }

  takeBatch(): Batch {
    this.chars = 0;
    return { items: this.items.splice(0), digest: this.hash.copy().digest('base64') };
  }

  end(): void {
    if (this.state === 'header') throw invalidFile('is empty');
    if (this.state === 'items')
      throw invalidFile(`is cut off after ${this.count} items; export or copy it again`);
  }

  private readHeader({ type, format }: Fields, line: string): void {
    if (type !== HEADER && line.includes('}{"type"'))
      throw invalidFile('has lost its line ends; with curl, send it with -T instead of -d');
    if (type !== HEADER)
      throw invalidFile(`is no export of nest-cluster: it begins with ${JSON.stringify(line.slice(0, 60))}`);
    if (format !== FORMAT)
      throw invalidFile(
        `has format ${JSON.stringify(format)}, and this node reads format ${FORMAT}; update nest-cluster`,
      );
    this.state = 'items';
  }

  private readItem({ type, key, value, expiresAt, conditional }: Fields): void {
    const isItem = (type === 'entry' || type === 'job') && typeof key === 'string' && value !== undefined;
    if (!isItem || (expiresAt !== undefined && typeof expiresAt !== 'number'))
      throw invalidFile(`is cut off or damaged in line ${this.lines}; export or copy it again`);
    try {
      this.items.push({ type, key, value: fromJson(value), expiresAt, conditional: conditional === true });
    } catch (cause) {
      throw invalidFile(`is damaged in line ${this.lines}: ${messageOf(cause)}`, cause);
    }
    this.count++;
  }

  private readEnd({ count, sha256 }: Fields): void {
    if (count !== this.count || sha256 !== this.hash.copy().digest('hex'))
      throw invalidFile('does not match its checksum; use a copy that was neither edited nor reformatted');
    this.state = 'ended';
  }
}

type Fields = Readonly<Record<string, unknown>>;

/** Empty if the line is no JSON object. */
function fieldsOf(line: string): Fields {
  try {
    const fields: unknown = JSON.parse(line);
    return isRecord(fields) ? fields : {};
  } catch {
    return {};
  }
}

function lineOf(fields: object): string {
  const escape = (char: string): string => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return `${JSON.stringify(fields).replace(/[^ -~]/g, escape)}\n`;
}
