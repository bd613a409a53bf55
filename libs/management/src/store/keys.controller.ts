/** Entries of the store: pages of keys, and single entries. */
import { Delete, Get, Inject, Put, Req, Res } from '@nestjs/common';
import { ClusterError, ClusterStore } from '@nest-cluster/core';
import { withoutClaim } from '@nest-cluster/core/internal';
import { BodyReader } from '../http/body-reader.js';
import { OpenTo } from '../access/open-to.decorator.js';
import { answer, type HttpRequest, type HttpResponse } from '../http/http.js';
import { assertNoEmptyKey, oneOf, pageOf, parameter, pathEnd, wholeNumber } from '../http/input.js';
import { ManagementController } from '../routing/management-controller.decorator.js';
import { Problem, badRequest, conditionFailed, methodNotAllowed } from '../http/problem.js';
import { ACKS, TTL_MS_MAX, TYPED_DEPTH_MAX } from '../limits.js';
import { RESOLVED_MANAGEMENT, type ResolvedManagement } from '../management-options.js';
import { Operation } from '../openapi/operation.js';
import { keyOperations } from '../openapi/store-operations.js';
import { writeEdit } from './key-edits.js';
import { readTypedValue, typedValueOf } from './typed-value.js';
import { StorePages } from './store-pages.js';
import { plainValue } from '../http/plain-value.js';
import { conditionOf, tagOf } from '../http/preconditions.js';
import { AuditLog } from '../access/audit-log.js';
import { KeyMask } from '../access/key-mask.js';
import { maySeeValues } from '../http/request-access.js';
import { keyPage } from '../paging/key-page.js';
import { folderPage, SEPARATORS } from '../paging/folder-page.js';

/** Response to `GET /cluster/keys/:key`. */
export interface EntryResponse {
  /** The key. */
  readonly key: string;
  /** Its value, as JSON. */
  readonly value: unknown;
  /** False if the value differs from the stored one: JSON cannot represent it, or it is truncated. */
  readonly exact: boolean;
  /** Milliseconds until it expires. Missing if it does not. */
  readonly ttl?: number;
  /** With `?typed=true`: identifies the value, for `?seen=` of a write. */
  readonly digest?: string;
}

@ManagementController('keys')
export class KeysController {
  private readonly pages: StorePages;

  constructor(
    @Inject(AuditLog) private readonly audit: AuditLog,
    @Inject(ClusterStore) private readonly store: ClusterStore,
    @Inject(KeyMask) private readonly mask: KeyMask,
    @Inject(BodyReader) private readonly bodies: BodyReader,
    @Inject(RESOLVED_MANAGEMENT) private readonly management: ResolvedManagement,
  ) {
    this.pages = new StorePages(store);
  }

  @Get()
  @OpenTo('readers')
  @Operation(keyOperations.list)
  async list(@Req() request: HttpRequest, @Res() response: HttpResponse): Promise<void> {
    assertNoEmptyKey(request);
    const { prefix, limit, after } = pageOf(request);
    const separators = parameter(request, 'separators');
    if (separators !== undefined && !SEPARATORS.test(separators))
      throw badRequest('separators must be 1 to 8 ASCII characters, such as :/');
    const masked =
      !maySeeValues(request) && this.mask.mayMatchSecrets(prefix)
        ? this.mask.maskKeys(this.store.keys())
        : undefined;
    if (separators !== undefined)
      return answer(
        response,
        200,
        await folderPage(masked ?? this.store.keys(), { prefix, separators, limit, after }),
      );
    answer(
      response,
      200,
      await (masked ? keyPage(masked, prefix, limit, after) : this.pages.page(prefix, limit, after)),
    );
  }

  @Delete()
  @Operation(keyOperations.purge)
  async purge(@Req() request: HttpRequest, @Res() response: HttpResponse): Promise<void> {
    assertNoEmptyKey(request);
    if (oneOf(request, 'all', ['true']) === undefined)
      throw badRequest('this call deletes every key; say so with ?all=true');
    const ack = oneOf(request, 'ack', ACKS) ?? 'quorum';
    const deleted = this.store.ready ? this.store.size : 0;
    await this.audit.recordAction(
      request,
      { action: 'store.clear', target: '*', details: { keys: deleted } },
      () => this.store.clear({ ack }),
    );
    answer(response, 200, { deleted });
  }

  @Put()
  put(@Req() request: HttpRequest): never {
    assertNoEmptyKey(request);
    throw methodNotAllowed('PUT', 'GET, HEAD, DELETE');
  }

  @Get('*key')
  @Operation(keyOperations.read)
  async read(@Req() request: HttpRequest, @Res() response: HttpResponse): Promise<void> {
    const key = this.key(request);
    const ttl = this.ttlOf(key);
    const stored = this.store.isConditional(key) ? await this.current(key, response) : this.store.peek(key);
    answer(response, 200, { key, ...formOf(request, stored), ...lifeOf(ttl) } satisfies EntryResponse);
  }

  @Put('*key')
  @Operation(keyOperations.write)
  async write(@Req() request: HttpRequest, @Res() response: HttpResponse): Promise<void> {
    const key = this.key(request);
    const ttl = wholeNumber(request, 'ttl', 1, TTL_MS_MAX);
    const ack = oneOf(request, 'ack', ACKS) ?? 'quorum';
    const keepsTtl = oneOf(request, 'keepTtl', ['true']) !== undefined;
    if (keepsTtl && ttl !== undefined)
      throw badRequest('ttl and keepTtl exclude each other; send one of them');
    const expected = conditionOf(request);
    const seen = parameter(request, 'seen');
    if (seen !== undefined && expected !== undefined)
      throw badRequest('seen and the headers with a condition exclude each other; send one of them');
    const value = isTyped(request)
      ? readTypedValue(await this.bodies.read(request, TYPED_DEPTH_MAX))
      : await this.bodies.read(request);
    let life = lifeOf(ttl);
    const readLife = (): typeof life => (keepsTtl ? (life = lifeOf(this.ttlOf(key))) : life);
    await this.audit.recordAction(request, { action: 'key.write', target: key }, async () => {
      if (seen !== undefined) return writeEdit(this.store, { key, value, seen, ack, readLife });
      if (expected === undefined) return this.store.set(key, value, { ack, ...readLife() });
      const write = () => this.store.set(key, value, { if: expected, ...readLife() });
      response.header('ETag', tagOf(await this.conditionally(key, write)));
    });
    const written = isTyped(request) ? typedValueOf(value) : { value };
    answer(response, 200, { key, ...written, exact: true, ...life } satisfies EntryResponse);
  }

  @Delete('*key')
  @Operation(keyOperations.remove)
  async remove(@Req() request: HttpRequest, @Res() response: HttpResponse): Promise<void> {
    const key = this.key(request);
    const ack = oneOf(request, 'ack', ACKS) ?? 'quorum';
    const expected = conditionOf(request);
    await this.audit.recordAction(request, { action: 'key.delete', target: key }, async () => {
      if (typeof expected === 'number')
        await this.conditionally(key, () => this.store.delete(key, { if: expected }));
      else if (!this.store.has(key) || !(await this.store.delete(key, withoutClaim({ ack }))))
        throw unknown(key);
    });
    answer(response, 200, { key, deleted: true });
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

  private key(request: HttpRequest): string {
    return pathEnd(request, this.management.path, 'keys', 'key');
  }
}

function isTyped(request: HttpRequest): boolean {
  return oneOf(request, 'typed', ['true']) !== undefined;
}

function formOf(request: HttpRequest, stored: unknown): Pick<EntryResponse, 'value' | 'exact' | 'digest'> {
  if (isTyped(request)) return { ...typedValueOf(stored), exact: true };
  const { value, exact } = plainValue(stored);
  return { value, exact };
}

function lifeOf(ttl = Infinity): { readonly ttl?: number } {
  return ttl === Infinity ? {} : { ttl };
}

function unknown(key: string): Problem {
  return new Problem(404, 'NOT_FOUND', `there is no key ${JSON.stringify(key)}`);
}
