/** Declarations of the calls for keys and partitions, with their parameters and responses. */
import { ACKS, KEY_CHARS_MAX, NODE_NAME_CHARS_MAX, REVISION_TAG, SEPARATORS, TTL_MS_MAX } from '../limits.js';
import * as answers from './responses.js';
import type { Operation } from './operation.js';
import { page } from './page-parameters.js';
import {
  anything,
  between,
  bounded,
  byDefault,
  choice,
  either,
  flag,
  formed,
  list,
  object,
  onlyTrue,
  orNull,
  text,
  whole,
  withOptional,
} from './schema.js';

const key = { key: bounded(KEY_CHARS_MAX, 'the key, percent-encoded; 512 bytes of UTF-8 at most') };
const ack = { ack: byDefault('quorum', choice(...ACKS)) };
const typed = { typed: onlyTrue('values keep their types, as {"$": "Date", "v": "…"}') };
const ifMatch = {
  'If-Match': formed(REVISION_TAG, text('only if the entry has this revision; see the ETag')),
};
const partitionId = { id: bounded(NODE_NAME_CHARS_MAX, 'id of a partition') };

export const keyOperations = {
  list: {
    method: 'GET',
    route: 'keys',
    openTo: 'readers',
    summary: 'List a page of keys, sorted',
    query: {
      ...page('only keys with this prefix', 'keys per page'),
      separators: {
        ...formed(SEPARATORS, text('groups the keys into folders that end with one of these characters')),
        ifMalformed: 'separators must be 1 to 8 ASCII characters, such as :/',
      },
    },
    answer: { description: 'the page', schema: answers.keyPage },
    errors: [503],
  },
  purge: {
    method: 'DELETE',
    route: 'keys',
    summary: 'Delete every key',
    query: {
      all: { ...onlyTrue(), ifMissing: 'this call deletes every key; say so with ?all=true' },
      ...ack,
    },
    answer: { description: 'the keys are deleted', schema: answers.purge },
    errors: [503],
  },
  read: {
    method: 'GET',
    route: 'keys/*key',
    summary: 'Read a key',
    path: key,
    query: typed,
    answer: { description: 'the entry', schema: answers.entry },
    hasTag: true,
    errors: [404, 503],
  },
  write: {
    method: 'PUT',
    route: 'keys/*key',
    summary: 'Write a key; the body is the value',
    path: key,
    query: {
      ...ack,
      ttl: between(1, TTL_MS_MAX, 'milliseconds until it expires'),
      keepTtl: onlyTrue('keeps the expiry of the existing key, in place of ttl'),
      ...typed,
      seen: text('writes only if the value has this digest, or with absent only if the key does not exist'),
    },
    headers: { ...ifMatch, 'If-None-Match': choice('*') },
    body: {
      schema: anything('any JSON with up to 64 levels, and numbers that a double can represent'),
      required: true,
    },
    answer: { description: 'the value is written', schema: answers.entry },
    hasTag: true,
    errors: [404, 409, 412, 503],
  },
  remove: {
    method: 'DELETE',
    route: 'keys/*key',
    summary: 'Delete a key',
    path: key,
    query: { ...ack, seen: text('deletes only if the value has this digest') },
    headers: ifMatch,
    answer: { description: 'the key is deleted', schema: answers.deletion },
    hasTag: true,
    errors: [404, 409, 412, 503],
  },
} satisfies Record<string, Operation>;

export const EXPORT_TYPE = 'application/x-ndjson';
const imported = {
  total: whole('entries, jobs and schedules in the file'),
  written: whole(),
  kept: whole('left out, because they exist'),
  expired: whole('left out, because their time to live has passed'),
};
const importedOptional = {
  skipped: whole('left out, because they are caches, web sessions, rate limits or locks'),
  dryRun: object({
    replaced: whole('writes that would replace an item'),
    keys: list(text('key of one of the first 100 writes')),
    replacedKeys: list(text('key of one of the first 100 items that would be replaced')),
  }),
};
export const importProgress = withOptional(
  object({
    state: choice('none', 'receiving', 'verifying', 'writing', 'done', 'failed'),
    bytes: whole('bytes of the file that have arrived'),
    ...imported,
    error: orNull(text()),
  }),
  importedOptional,
);
const selection = {
  prefix: text('only keys with this prefix, and no jobs'),
  includeTransient: flag('also caches, web sessions and rate limits'),
};

export const backupOperations = {
  export: {
    method: 'GET',
    route: 'export',
    summary: 'Download the entries, job records and schedules',
    query: { ...selection, ownCopy: flag('the copy of this node, even if it may lack acknowledged writes') },
    answer: {
      description: 'the file; the connection breaks if it cannot be completed',
      schema: text(),
      type: EXPORT_TYPE,
    },
    errors: [503],
  },
  import: {
    method: 'POST',
    route: 'import',
    summary: 'Verify an export, and write its items',
    query: {
      existing: byDefault('keep', choice('keep', 'replace')),
      ...selection,
      dryRun: flag('reports the result, and writes nothing'),
      acceptEdits: flag('ignores the checksum'),
    },
    body: { schema: text('the file, also compressed with gzip'), required: true, type: EXPORT_TYPE },
    answer: {
      description: 'the import is complete',
      schema: withOptional(object(imported), importedOptional),
    },
    errors: [409, 412],
  },
  progress: {
    method: 'GET',
    route: 'import',
    summary: 'Show the current or last import on this node',
    answer: {
      description: 'its progress',
      schema: importProgress,
    },
  },
} satisfies Record<string, Operation>;

export const partitionOperations = {
  list: {
    method: 'GET',
    route: 'partitions',
    openTo: 'readers',
    summary: 'List partitions that this node knows',
    answer: {
      description: 'includes resolved partitions',
      schema: list(answers.partition),
    },
  },
  diff: {
    method: 'GET',
    route: 'partitions/:id/diff',
    openTo: 'readers',
    summary: 'Preview the effect of a choice',
    path: partitionId,
    answer: { description: 'the differences between the sides', schema: answers.difference },
    errors: [404, 503],
  },
  changes: {
    method: 'GET',
    route: 'partitions/:id/changes',
    summary: 'Download the changes of both sides, with their values',
    path: partitionId,
    answer: { description: 'all changed keys', schema: answers.partitionChanges },
    errors: [404, 503],
  },
  dropped: {
    method: 'GET',
    route: 'partitions/dropped',
    summary: 'Download the values that keep has dropped',
    answer: {
      description: 'latest choice first; up to 32 MiB, for 24 hours',
      schema: answers.droppedChanges,
    },
    errors: [503],
  },
  resolve: {
    method: 'POST',
    route: 'partitions/:id/resolve',
    summary: 'Resolve a partition: merge its sides, or keep one of them',
    path: partitionId,
    body: {
      schema: either(
        object({ choose: choice('merge') }),
        object({
          choose: choice('keep'),
          side: bounded(NODE_NAME_CHARS_MAX, 'a node of the side to keep'),
        }),
      ),
      required: true,
    },
    answer: { description: 'the partition', schema: answers.partition },
    errors: [404, 409, 503],
  },
} satisfies Record<string, Operation>;
