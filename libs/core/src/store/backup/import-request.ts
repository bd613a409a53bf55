/** The checked arguments of `import()`. */
import { choiceOf } from '../../support/typed-value.js';
import { flagOption, invalidOption, noteUnknown } from '../../options/call-options.js';
import type { Existing, StoreImportOptions, StoreImportSource } from './backup-options.js';

export interface ImportRequest {
  readonly open: StoreImportSource;
  readonly existing: Existing;
  readonly prefix: string;
  readonly dryRun: boolean;
  readonly acceptEdits: boolean;
  readonly includeTransient: boolean;
  readonly signal: AbortSignal | undefined;
}

const OPTIONS = ['existing', 'prefix', 'dryRun', 'acceptEdits', 'includeTransient', 'signal', 'onProgress'];

export function readImportRequest(open: StoreImportSource, options: StoreImportOptions): ImportRequest {
  noteUnknown('store.import()', options, OPTIONS);
  const existing = choiceOf(options.existing ?? 'keep', ['keep', 'replace']);
  if (existing === undefined) throw invalidOption('existing', options.existing, 'keep or replace');
  if (typeof open !== 'function')
    throw invalidOption(
      'the source',
      typeof open,
      'a function that opens the file, such as () => createReadStream(file)',
    );
  return {
    open,
    existing,
    prefix: readPrefix(options.prefix),
    dryRun: flagOption('dryRun', options.dryRun, false),
    acceptEdits: flagOption('acceptEdits', options.acceptEdits, false),
    includeTransient: flagOption('includeTransient', options.includeTransient, false),
    signal: options.signal,
  };
}

export function readPrefix(given: unknown): string {
  const prefix = given ?? '';
  if (typeof prefix !== 'string') throw invalidOption('prefix', prefix, 'a text');
  return prefix;
}
