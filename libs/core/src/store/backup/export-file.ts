/**
 * Format 1 of an export (R8): lines of JSON. A header, the entries, the records of jobs, and a last line with the number of these items and the
 * checksums of all lines before it.
 */
import { createHash } from 'node:crypto';
import { ClusterError } from '@nest-cluster/protocol';
import { yieldToLoop } from '../../support/in-slices.js';
import type { Runtime } from '../../support/runtime.js';
import { isRecord, messageOf } from '../../support/unknown-value.js';
import { Checksums } from './checksums.js';
import { RecordSplitter, type FileLimits, type RecordText } from './record-splitter.js';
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
  /** The file was exported with a prefix. */
  readonly isPartial: boolean;
}

export interface ReadOptions extends FileLimits {
  readonly isChecked: boolean;
  /** If true, the records of jobs do not count for the size of the file. */
  readonly areJobsUnlimited?: () => boolean;
  readonly signal: AbortSignal | undefined;
}

const HEADER = 'nest-cluster-export';
const FORMAT = 1;
const BATCH_ITEMS = 256;
const BATCH_CHARS = 256 * 1024;

/** `about`: fields of the header for people and progress bars. An import reads only `prefix`. */
export async function* writeExport(
  about: object,
  items: AsyncIterable<Item> | Iterable<Item>,
  runtime: Runtime,
): AsyncGenerator<string> {
  const checksums = new Checksums();
  let text = checksums.addRecord({ type: HEADER, format: FORMAT, ...about });
  let count = 0;
  for await (const item of items) {
    text += checksums.addRecord({ ...item, value: toJson(item.value) });
    if (++count % BATCH_ITEMS !== 0 && text.length < BATCH_CHARS) continue;
    yield text;
    text = '';
    await yieldToLoop(runtime);
  }
  yield `${text}${JSON.stringify({ type: 'end', count, ...checksums.finish() })}\n`;
}

/** Equal files give equal batches. Throws `CLUSTER_IMPORT_INVALID`, at the latest in place of the last batch. */
export async function* readExport(
  slices: AsyncIterable<string>,
  options: ReadOptions,
  runtime: Runtime,
): AsyncGenerator<Batch> {
  const parser = new ExportParser(options.isChecked ? new Checksums() : undefined);
  const splitter = new RecordSplitter(options);
  try {
    for await (const slice of slices) {
      options.signal?.throwIfAborted();
      for (const record of splitter.split(slice)) {
        if (parser.add(record) === 'job' && options.areJobsUnlimited?.()) splitter.exempt(record);
        if (parser.isBatchFull) yield parser.takeBatch();
      }
      await yieldToLoop(runtime);
    }
  } catch (cause) {
    throw cause instanceof ClusterError ? cause : invalidFile(`cannot be read: ${messageOf(cause)}`, cause);
  }
  parser.end(splitter.rest);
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
  private line = 0;
  private count = 0;
  private isPartial = false;

  constructor(private readonly checksums: Checksums | undefined) {}

  get isBatchFull(): boolean {
    return this.items.length >= BATCH_ITEMS || this.chars >= BATCH_CHARS;
  }

  /** Returns the type of the record. */
  add({ text, line }: RecordText): unknown {
    this.line = line;
    if (this.state === 'ended')
      throw invalidFile(`goes on after its end, in line ${this.line}; import each export by itself`);
    const fields = fieldsOf(text);
    if (fields['type'] !== 'end') this.checksums?.addRecord(fields);
    if (this.state === 'header') this.readHeader(fields);
    else if (fields['type'] === 'end') this.readEnd(fields);
    else this.readItem(fields);
    this.hash.update(text).update('\n');
    this.chars += text.length;
    return fields['type'];
  }

  takeBatch(): Batch {
    this.chars = 0;
    return {
      items: this.items.splice(0),
      digest: this.hash.copy().digest('base64'),
      isPartial: this.isPartial,
    };
  }

  end(rest: RecordText | undefined): void {
    if (rest !== undefined)
      throw invalidFile(`is cut off or damaged in line ${rest.line}; export or copy it again`);
    if (this.state === 'header') throw invalidFile('is empty');
    if (this.state === 'items')
      throw invalidFile(`is cut off after ${this.count} items; export or copy it again`);
  }

  private readHeader({ type, format, prefix, statusCode, status = statusCode }: Fields): void {
    if (type !== HEADER && typeof status === 'number')
      throw invalidFile(`is no export of nest-cluster, but an HTTP error with the status ${status}`);
    // The line is not quoted, because it may be an entry with a session.
    if (type !== HEADER)
      throw invalidFile(
        `is no export of nest-cluster: it does not begin with a record of the type ${HEADER}`,
      );
    if (format !== FORMAT)
      throw invalidFile(
        `has format ${JSON.stringify(format)}, and this node reads format ${FORMAT}; update nest-cluster`,
      );
    this.isPartial = Boolean(prefix);
    this.state = 'items';
  }

  private readItem({ type, key, value, expiresAt, conditional }: Fields): void {
    const isItem = (type === 'entry' || type === 'job') && typeof key === 'string' && value !== undefined;
    if (!isItem || (expiresAt !== undefined && typeof expiresAt !== 'number'))
      throw invalidFile(`is cut off or damaged in line ${this.line}; export or copy it again`);
    try {
      this.items.push({ type, key, value: fromJson(value), expiresAt, conditional: conditional === true });
    } catch (cause) {
      throw invalidFile(`is damaged in line ${this.line}: ${messageOf(cause)}`, cause);
    }
    this.count++;
  }

  private readEnd({ count, sha256, sorted }: Fields): void {
    const { checksums } = this;
    // Another program may have written the file in its own style, with the checksum of those lines.
    const isAsWritten = sha256 === this.hash.copy().digest('hex');
    if (checksums && (count !== this.count || !(isAsWritten || checksums.matches(sha256, sorted))))
      throw invalidFile(
        'does not match its checksum, so it was edited or damaged. If you have edited it, import it with the option acceptEdits (over HTTP: ?acceptEdits=true)',
      );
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
