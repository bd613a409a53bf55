/** Held locks. Each node knows their holders. The leader knows how many calls wait. */
import { Inject } from '@nestjs/common';
import { ClusterLeadership, ClusterLocks, type LockStatus } from '@nest-cluster/core';
import { Problem } from '../http/problem.js';
import { ManagementController } from '../routing/management-controller.decorator.js';
import { KEYS_PER_PAGE_MAX } from '../limits.js';
import { NodeRpc } from '../peers/node-rpc.js';
import { Route, type Answer, type Input } from '../routing/route.decorator.js';
import { lockOperations as calls } from '../openapi/operations.js';
import { ListPages } from '../paging/list-pages.js';
import { RUNTIME, type Runtime, LockListings } from '@nest-cluster/core/internal';
import { AuditLog } from '../access/audit-log.js';
import { pageOf } from '../paging/key-page.js';

@ManagementController()
export class LocksController {
  private readonly pages: ListPages<LockStatus>;

  constructor(
    @Inject(AuditLog) private readonly audit: AuditLog,
    @Inject(ClusterLocks) private readonly held: ClusterLocks,
    @Inject(LockListings) private readonly listings: LockListings,
    @Inject(ClusterLeadership) private readonly leadership: Pick<ClusterLeadership, 'leader'>,
    @Inject(NodeRpc) private readonly rpc: NodeRpc,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    this.pages = new ListPages(
      runtime,
      () => listings.fetchAll(),
      ({ key }) => key,
    );
    rpc.on('lockWaiters', (keys) => this.waiting(keys));
  }

  @Route(calls.list)
  async list({ query }: Input<typeof calls.list>): Promise<Answer<typeof calls.list>> {
    const { prefix, limit, after } = pageOf(query);
    const { keys, cursor, total, known } = await this.pages.page(prefix, limit, after);
    const listed = keys.map((key) => known.get(key)?.waiting);
    const waiting = listed.includes(undefined) ? await this.askLeader(keys) : listed;
    const locks = keys.flatMap((key, index) => {
      const lock = known.get(key);
      return lock === undefined ? [] : [{ ...lock, waiting: waiting[index] ?? null }];
    });
    const withheld = [
      null,
      ...this.listings
        .listWithheld()
        .filter((key) => key.startsWith(prefix))
        .slice(0, limit),
    ].flatMap((key) => {
      const ms = this.listings.measureWithholding(key ?? undefined);
      return ms > 0 ? { key, until: Math.ceil(this.runtime.wall() + ms) } : [];
    });
    return { locks, cursor, total, ...(withheld.length > 0 && { withheld }) };
  }

  @Route(calls.release)
  async release({
    request,
    path,
    query,
  }: Input<typeof calls.release>): Promise<Answer<typeof calls.release>> {
    const { key } = path;
    const token = query.fencingToken;
    await this.audit.recordAction(request, { action: 'lock.release', target: key }, async () => {
      if (!(await this.held.forceRelease(key, token)))
        throw new Problem(
          404,
          'NOT_FOUND',
          `the lock ${JSON.stringify(key)} is free, or has another holder by now`,
        );
    });
    return { key, released: true };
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
    const counts = this.listings.waiting();
    return keys.map((key: unknown) => counts.get(String(key)) ?? 0);
  }
}
