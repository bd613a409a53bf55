/** Held locks. Each node knows their holders. The leader knows how many calls wait. */
import { Delete, Get, Inject, Req, Res } from '@nestjs/common';
import { ClusterLeadership, ClusterLocks, type LockStatus } from '@nest-cluster/core';
import { OpenTo } from '../access/open-to.decorator.js';
import { answer, type HttpRequest, type HttpResponse } from '../http/http.js';
import { pageOf, pathEnd, wholeNumber } from '../http/input.js';
import { badRequest, Problem } from '../http/problem.js';
import { RESOLVED_MANAGEMENT, type ResolvedManagement } from '../management-options.js';
import { ManagementController } from '../routing/management-controller.decorator.js';
import { KEYS_PER_PAGE_MAX } from '../limits.js';
import { NodeRpc } from '../peers/node-rpc.js';
import { Operation } from '../openapi/operation.js';
import { lockOperations } from '../openapi/operations.js';
import { ListPages } from '../paging/list-pages.js';
import { RUNTIME, type Runtime } from '@nest-cluster/core/internal';
import { AuditLog } from '../access/audit-log.js';

/** Response to `GET /cluster/locks`. */
export interface LocksResponse {
  /** Locks of this page, sorted by key. */
  readonly locks: readonly {
    readonly key: string;
    /** Name of the node that holds it. */
    readonly holder: string;
    /** Fencing token. */
    readonly token: number;
    /** Time since it was granted, in milliseconds. */
    readonly ageMs: number;
    /** Number of calls that wait for it; null if the leader does not answer. */
    readonly waiting: number | null;
  }[];
  /** Cursor of the next page; null on the last one. */
  readonly cursor: string | null;
  /** Number of held locks with the prefix. */
  readonly total: number;
}

@ManagementController('locks')
export class LocksController {
  private readonly pages: ListPages<LockStatus>;

  constructor(
    @Inject(AuditLog) private readonly audit: AuditLog,
    @Inject(ClusterLocks) private readonly held: ClusterLocks,
    @Inject(ClusterLeadership) private readonly leadership: Pick<ClusterLeadership, 'leader'>,
    @Inject(NodeRpc) private readonly rpc: NodeRpc,
    @Inject(RESOLVED_MANAGEMENT) private readonly management: ResolvedManagement,
    @Inject(RUNTIME) runtime: Runtime,
  ) {
    this.pages = new ListPages(
      runtime,
      () => held.fetchAll(),
      ({ key }) => key,
    );
    rpc.on('lockWaiters', (keys) => this.waiting(keys));
  }

  @Get()
  @OpenTo('readers')
  @Operation(lockOperations.list)
  async list(@Req() request: HttpRequest, @Res() response: HttpResponse): Promise<void> {
    const { prefix, limit, after } = pageOf(request);
    const { keys, cursor, total, known } = await this.pages.page(prefix, limit, after);
    const listed = keys.map((key) => known.get(key)?.waiting);
    const waiting = listed.includes(undefined) ? await this.askLeader(keys) : listed;
    const locks = keys.flatMap((key, index) => {
      const lock = known.get(key);
      return lock === undefined ? [] : [{ ...lock, waiting: waiting[index] ?? null }];
    });
    answer(response, 200, { locks, cursor, total } satisfies LocksResponse);
  }

  @Delete('*key')
  @Operation(lockOperations.release)
  async release(@Req() request: HttpRequest, @Res() response: HttpResponse): Promise<void> {
    const key = pathEnd(request, this.management.path, 'locks', 'key');
    const token = wholeNumber(request, 'fencingToken', 1, Number.MAX_SAFE_INTEGER);
    if (token === undefined)
      throw badRequest(
        'this call takes a lock from its holder; confirm it with ?fencingToken= and the token from the list of locks',
      );
    await this.audit.recordAction(request, { action: 'lock.release', target: key }, async () => {
      if (!(await this.held.forceRelease(key, token)))
        throw new Problem(
          404,
          'NOT_FOUND',
          `the lock ${JSON.stringify(key)} is free, or has another holder by now`,
        );
    });
    answer(response, 200, { key, released: true });
  }

  /** Empty if the leader does not answer. */
  private async askLeader(keys: readonly string[]): Promise<readonly (number | undefined)[]> {
    const leader = this.leadership.leader?.name;
    if (leader === undefined || keys.length === 0) return [];
    const counts = await this.rpc.ask(leader, 'lockWaiters', keys).catch(() => undefined);
    if (!Array.isArray(counts)) return [];
    return counts.map((count: unknown) => (Number.isSafeInteger(count) ? Number(count) : undefined));
  }

  private waiting(keys: unknown): readonly number[] {
    if (!Array.isArray(keys) || keys.length > KEYS_PER_PAGE_MAX)
      throw new Error('these are no keys of locks');
    const counts = this.held.waiting();
    return keys.map((key: unknown) => counts.get(String(key)) ?? 0);
  }
}
