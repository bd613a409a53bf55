/** Export and import of the store (R8). */
import { once } from 'node:events';
import { pipeline } from 'node:stream/promises';
import { Inject } from '@nestjs/common';
import {
  ClusterStore,
  type StoreExportOptions,
  type StoreImportOptions,
  type StoreImportResult,
} from '@nest-cluster/core';
import { asError, TextLogger } from '@nest-cluster/core/internal';
import { bearerOf, ownTokenOf } from '../token.js';
import { bodyHeadOf } from '../http/deferred-body.js';
import { incomingOf, takeOver, type HttpRequest, type HttpResponse } from '../http/http.js';
import { ManagementController } from '../routing/management-controller.decorator.js';
import { badRequest, conflict, INTERNAL, problemOf, unavailable } from '../http/problem.js';
import { Route, type Answer, type Input } from '../routing/route.decorator.js';
import { backupOperations as calls, EXPORT_TYPE } from '../openapi/store-operations.js';
import { Spool } from './spool.js';
import { AuditLog } from '../access/audit-log.js';
import type { ImportResponse } from '../openapi/response-types.js';

/** Each has a list of all keys. */
const EXPORTS_MAX = 2;
/** A client that reads nothing for this long loses its download, in milliseconds. */
const STALLED_MS = 30_000;
/** The largest upload, as a multiple of `store.bytesMax`. Text is longer than the stored bytes, and twice that in UTF-16. */
const UPLOAD_FACTOR = 4;
const NO_IMPORT = { state: 'none', total: 0, written: 0, kept: 0, expired: 0, error: null } as const;

@ManagementController()
export class BackupController {
  private exports = 0;
  private spool = new Spool();
  private progress: Omit<ImportResponse, 'bytes'> = NO_IMPORT;

  constructor(
    @Inject(AuditLog) private readonly audit: AuditLog,
    @Inject(ClusterStore) private readonly store: ClusterStore,
  ) {}

  @Route(calls.export)
  async export({
    request,
    response,
    query,
  }: Input<typeof calls.export>): Promise<Answer<typeof calls.export>> {
    if (this.exports >= EXPORTS_MAX)
      throw unavailable(`this node sends ${EXPORTS_MAX} exports already; try again`);
    const options = {
      prefix: query.prefix ?? '',
      includeTransient: query.includeTransient,
      ownCopy: query.ownCopy,
    };
    await this.audit.recordAction(request, { action: 'store.export', target: `${options.prefix}*` }, () =>
      this.sendExport(request, response, options),
    );
  }

  private async sendExport(
    request: HttpRequest,
    response: HttpResponse,
    options: StoreExportOptions,
  ): Promise<void> {
    const file = this.store.export(options);
    this.exports++;
    try {
      // Until here, an error still gets its status. Later it breaks the connection, so no client takes the file for complete.
      await once(file, 'readable');
      const raw = takeOver(response).writeHead(200, {
        'Content-Type': EXPORT_TYPE,
        'Content-Disposition': 'attachment; filename="cluster-export.jsonl"',
        'Cache-Control': 'no-store',
        'X-Content-Type-Options': 'nosniff',
      });
      raw.setTimeout(STALLED_MS, () => raw.destroy());
      if (incomingOf(request).method === 'HEAD') raw.end();
      else await pipeline(file, raw).catch(reportBreak);
    } finally {
      file.destroy();
      this.exports--;
    }
  }

  @Route(calls.progress)
  show(): Answer<typeof calls.progress> {
    return { ...this.progress, bytes: this.spool.bytes };
  }

  @Route(calls.import)
  async import({ request, query }: Input<typeof calls.import>): Promise<Answer<typeof calls.import>> {
    const prefix = query.prefix ?? '';
    const options = {
      existing: query.existing,
      ...(query.dryRun && { dryRun: true }),
      ...(query.acceptEdits && { acceptEdits: true }),
      ...(query.includeTransient && { includeTransient: true }),
    };
    assertNoForm(request);
    if (!['none', 'done', 'failed'].includes(this.progress.state))
      throw conflict('this node runs another import; wait for its end');
    const details = { ...options, written: 0 };
    const run = (): Promise<StoreImportResult> =>
      this.runImport(request, {
        ...options,
        prefix,
        onProgress: ({ written }) => (details.written = written),
      });
    return options.dryRun
      ? run()
      : this.audit.recordAction(request, { action: 'store.import', target: `${prefix}*`, details }, run);
  }

  private async runImport(request: HttpRequest, options: StoreImportOptions): Promise<StoreImportResult> {
    const { socket } = incomingOf(request);
    const abandoned = new AbortController();
    // Once the writes have begun they go on, so the timeout of a proxy does not leave half a restore.
    const abandon = (): void => {
      if (this.progress.state !== 'writing') abandoned.abort(new Error('the client has gone'));
    };
    socket.once('close', abandon);
    const spool = (this.spool = new Spool());
    this.progress = { ...NO_IMPORT, state: 'receiving' };
    try {
      await spool.fill(incomingOf(request), UPLOAD_FACTOR * this.store.status.bytesMax);
      this.progress = { ...NO_IMPORT, state: 'verifying' };
      const result = await this.store.import(() => spool.read(), {
        ...options,
        signal: abandoned.signal,
        onProgress: (counts) => {
          this.progress = { ...counts, state: 'writing', error: null };
          options.onProgress?.(counts);
        },
      });
      this.progress = { ...result, state: 'done', error: null };
      return result;
    } catch (error) {
      this.progress = { ...this.progress, state: 'failed', error: (problemOf(error) ?? INTERNAL).message };
      throw error;
    } finally {
      socket.off('close', abandon);
      await spool.close();
    }
  }
}

/** Another site can make a browser post a form with the cookies that a guard accepts. It can set neither a token nor these types. */
function assertNoForm(request: HttpRequest): void {
  const { type = '' } = bodyHeadOf(incomingOf(request));
  if (
    (ownTokenOf(request.headers) ?? bearerOf(request.headers.authorization)) === undefined &&
    !/^application\/(x-ndjson|gzip|octet-stream) *(;|$)/i.test(type)
  )
    throw badRequest(`send the file as ${EXPORT_TYPE}`);
}

function reportBreak(error: unknown): never {
  new TextLogger('ClusterManagement').warn(`an export was not sent completely: ${asError(error).message}`);
  throw unavailable('the download broke off');
}
