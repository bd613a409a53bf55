/** Entries of the store: pages of keys, and single entries. */
import { Inject, Put, Req } from '@nestjs/common';
import { ClusterError, ClusterStore, type StoreRevision } from '@nest-cluster/core';
import { withoutClaim } from '@nest-cluster/core/internal';
import type { HttpRequest, HttpResponse } from '../http/http.js';
import { assertNoEmptyKey } from '../http/input.js';
import { ManagementController } from '../routing/management-controller.decorator.js';
import { Problem, badRequest, conditionFailed } from '../http/problem.js';
import { TYPED_DEPTH_MAX } from '../limits.js';
import { Route, type Answer, type Input } from '../routing/route.decorator.js';
import { keyOperations as calls } from '../openapi/store-operations.js';
import { deleteSeen, writeEdit } from './key-edits.js';
import { readTypedValue, typedValueOf } from './typed-value.js';
import { StorePages } from './store-pages.js';
import { plainValue } from '../http/plain-value.js';
import { conditionOf, tagOf } from '../http/preconditions.js';
import { AuditLog } from '../access/audit-log.js';
import { KeyMask } from '../access/key-mask.js';
import { maySeeValues } from '../http/request-access.js';
import { keyPage, pageOf } from '../paging/key-page.js';
import { folderPage } from '../paging/folder-page.js';
import type { EntryResponse } from '../openapi/response-types.js';
import { CallReader } from '../routing/call-reader.js';

@ManagementController()
export class KeysController {
  private readonly pages: StorePages;

  constructor(
    @Inject(AuditLog) private readonly audit: AuditLog,
    @Inject(ClusterStore) private readonly store: ClusterStore,
    @Inject(KeyMask) private readonly mask: KeyMask,
    @Inject(CallReader) private readonly reader: CallReader,
  ) {
    this.pages = new StorePages(store);
  }

  @Route(calls.list)
  async list({ request, query }: Input<typeof calls.list>): Promise<Answer<typeof calls.list>> {
    assertNoEmptyKey(request);
    const { prefix, limit, after } = pageOf(query);
    const { separators } = query;
    const masked =
      !maySeeValues(request) && this.mask.mayMatchSecrets(prefix)
        ? this.mask.maskKeys(this.store.keys())
        : undefined;
    if (separators !== undefined)
      return folderPage(masked ?? this.store.keys(), { prefix, separators, limit, after });
    return masked ? keyPage(masked, prefix, limit, after) : this.pages.page(prefix, limit, after);
  }

  @Route(calls.purge)
  async purge({ request, query }: Input<typeof calls.purge>): Promise<Answer<typeof calls.purge>> {
    assertNoEmptyKey(request);
    void query.all;
    const { ack } = query;
    const deleted = this.store.ready ? this.store.size : 0;
    await this.audit.recordAction(
      request,
      { action: 'store.clear', target: '*', details: { keys: deleted } },
      () => this.store.clear({ ack }),
    );
    return { deleted };
  }

  @Put('keys')
  put(@Req() request: HttpRequest): never {
    assertNoEmptyKey(request);
    throw this.reader.refuseRequest(request, 'keys');
  }

  @Route(calls.read)
  async read({ response, path, query }: Input<typeof calls.read>): Promise<Answer<typeof calls.read>> {
    const { key } = path;
    const ttl = this.ttlOf(key);
    const hasRevision =
      this.store.internals.isConditional(key) && !this.store.internals.keySpace.isEphemeral(key);
    const stored = hasRevision ? await this.current(key, response) : this.store.peek(key);
    return { key, ...formOf(stored, query.typed), ...lifeOf(ttl) };
  }

  @Route(calls.write)
  async write({
    request,
    response,
    path,
    query,
    readBody,
  }: Input<typeof calls.write>): Promise<Answer<typeof calls.write>> {
    const { key } = path;
    const { ttl, ack, keepTtl: keepsTtl } = query;
    if (keepsTtl && ttl !== undefined)
      throw badRequest('ttl and keepTtl exclude each other; send one of them');
    const { expected, seen } = conditionsOf(request, query);
    const value = query.typed ? readTypedValue(await readBody(TYPED_DEPTH_MAX)) : await readBody();
    let life = lifeOf(ttl);
    const readLife = (): typeof life => (keepsTtl ? (life = lifeOf(this.ttlOf(key))) : life);
    await this.audit.recordAction(request, { action: 'key.write', target: key }, async () => {
      if (seen !== undefined) return writeEdit(this.store, { key, value, seen, ack, readLife });
      if (expected === undefined) return this.store.set(key, value, { ack, ...readLife() });
      const write = () => this.store.set(key, value, { if: expected, ...readLife() });
      response.header('ETag', tagOf(await this.conditionally(key, write)));
    });
    const written = query.typed ? typedValueOf(value) : { value };
    return { key, ...written, exact: true, ...life };
  }

  @Route(calls.remove)
  async remove({ request, path, query }: Input<typeof calls.remove>): Promise<Answer<typeof calls.remove>> {
    const { key } = path;
    const { ack } = query;
    const { expected, seen } = conditionsOf(request, query);
    await this.audit.recordAction(request, { action: 'key.delete', target: key }, async () => {
      if (seen !== undefined) {
        if (!(await deleteSeen(this.store, { key, seen, ack }))) throw unknown(key);
      } else if (typeof expected === 'number')
        await this.conditionally(key, () => this.store.delete(key, { if: expected }));
      else if (!this.store.has(key) || !(await this.store.delete(key, withoutClaim({ ack }))))
        throw unknown(key);
    });
    return { key, deleted: true };
  }

  /** The value that the leader has. Sets its revision as `ETag`. */
  private async current(key: string, response: HttpResponse): Promise<unknown> {
    const { value, revision } = await this.store.read(key);
    if (revision === 'absent') throw unknown(key);
    response.header('ETag', tagOf(revision));
    return value;
  }

  /** If the condition fails, the response has the current revision. */
  private async conditionally<Result>(key: string, change: () => Promise<Result>): Promise<Result> {
    try {
      return await change();
    } catch (error) {
      if (!(error instanceof ClusterError) || error.code !== 'CLUSTER_CONDITION_FAILED') throw error;
      const { revision } = await this.store.read(key);
      throw conditionFailed(error.message, revision === 'absent' ? {} : { ETag: tagOf(revision) });
    }
  }

  private ttlOf(key: string): number {
    const ttl = this.store.ttl(key);
    if (ttl === undefined) throw unknown(key);
    return ttl;
  }
}

function conditionsOf(
  request: HttpRequest,
  query: { readonly seen?: string },
): { readonly expected?: StoreRevision; readonly seen?: string } {
  const [expected, { seen }] = [conditionOf(request), query];
  if (seen !== undefined && expected !== undefined)
    throw badRequest('seen and the headers with a condition exclude each other; send one of them');
  return { expected, seen };
}

function formOf(stored: unknown, isTyped = false): Pick<EntryResponse, 'value' | 'exact' | 'digest'> {
  if (isTyped) return { ...typedValueOf(stored), exact: true };
  const { value, exact } = plainValue(stored);
  return { value, exact };
}

function lifeOf(ttl = Infinity): { readonly ttl?: number } {
  return ttl === Infinity ? {} : { ttl };
}

function unknown(key: string): Problem {
  return new Problem(404, 'NOT_FOUND', `there is no key ${JSON.stringify(key)}`);
}
