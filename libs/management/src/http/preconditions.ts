/** Conditions of writes, in the headers `If-Match` and `If-None-Match`. The tag of an entry is its revision. */
import type { StoreRevision } from '@nest-cluster/core';
import { incomingOf, type HttpRequest } from './http.js';
import { badRequest } from './problem.js';
import { REVISION_TAG } from '../limits.js';

export function tagOf(revision: number): string {
  return `"${revision}"`;
}

/** The condition of a write; undefined without one. */
export function conditionOf(request: HttpRequest): StoreRevision | undefined {
  const { 'if-match': match, 'if-none-match': noneMatch } = incomingOf(request).headers;
  if (noneMatch !== undefined && noneMatch !== '*')
    throw badRequest('If-None-Match must be *, which writes only if the key does not exist');
  if (match === undefined) return noneMatch && 'absent';
  const revision = REVISION_TAG.exec(match)?.[1];
  if (revision === undefined)
    throw badRequest(
      'If-Match must be one revision in quotes, such as "7"; the ETag of GET and PUT has it for entries that were written with a condition',
    );
  if (noneMatch !== undefined)
    throw badRequest('If-Match and If-None-Match: * exclude each other; send one of them');
  return Number(revision);
}
