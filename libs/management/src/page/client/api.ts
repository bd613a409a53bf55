/** Calls to the address of this page. Behind a load balancer, each may reach another node. */
import type { StoreImportResult } from '@nest-cluster/core';
import type {
  ClusterResponse,
  CronResponse,
  DifferenceResponse,
  ElectionsResponse,
  EntryResponse,
  GroupsResponse,
  HistoryResponse,
  ImportResponse,
  KeyPage,
  LoadHistoryResponse,
  LocksResponse,
  NodeDetailResponse,
  RunCountsResponse,
  RunsResponse,
  ScheduleCountsResponse,
  SchedulesResponse,
} from '@nest-cluster/management/internal';
import { queryOf } from './route.js';
import { untilReleased } from './pointer.js';
import type { AccessToken } from './access-token.js';

/** Timeout for a response, in milliseconds. */
const ANSWER_MS = 10_000;
const DOWNLOAD_MS = 120_000;
const BACKUP_MS = 3_600_000;
const LATE = 'the answer did not come in time; the node may be waiting for its engine, or for other nodes';
const READS_MAX = 4;
const UNAVAILABLE = [502, 503];
export const CONDITION_FAILED = 412;

export class CallError extends Error {
  constructor(
    /** 0 without a response. */
    readonly status: number,
    message: string,
  ) {
    super(message);
  }

  /** The message alone, as the page shows it. */
  override toString(): string {
    return this.message;
  }
}

type Query = Readonly<Record<string, string>>;
type Call = Omit<RequestInit, 'headers'> & { readonly headers?: Readonly<Record<string, string>> };

export class Api {
  /** Base address of the calls: the page's own address without its last segment. */
  private readonly base = location.pathname.replace(/\/ui\/?$/, '');
  /** The node whose view the page shows. Empty while that is no member, so that any other may answer. */
  viewpoint = '';
  isReadOnly = false;
  /** A proxy may need `Authorization` for itself. It carries our token only if a guard insists. */
  private usesBearer = false;

  constructor(private readonly access: AccessToken) {}

  cluster = () => this.call<ClusterResponse>('GET', '');
  node = (name: string) => this.call<NodeDetailResponse>('GET', `/nodes/${segmentOf(name)}`);
  recovery = (mode: string) => this.call<ClusterResponse>('PUT', '', { recovery: mode });
  recover = (ended: readonly string[]) => this.call('POST', '/recover', { ended });
  join = (name: string) => this.call('POST', `/nodes/${segmentOf(name)}/join`);
  end = (name: string, mode: string, ifHarmless: boolean) =>
    this.call('DELETE', `/nodes/${segmentOf(name)}?mode=${mode}${ifHarmless ? '&ifHarmless=true' : ''}`);
  history = () => this.call<HistoryResponse>('GET', '/history');
  load = (node: string, after: number) =>
    this.call<LoadHistoryResponse>('GET', `/load/history${queryOf({ after: String(after), node })}`);
  groups = () => this.call<GroupsResponse>('GET', '/groups');
  locks = (prefix: string) => this.call<LocksResponse>('GET', `/locks${queryOf({ prefix })}`);
  releaseLock = (key: string, token: number) =>
    this.call('DELETE', `/locks/${segmentOf(key)}?fencingToken=${token}`);
  jobs = () => this.call<readonly CronResponse[]>('GET', '/crons');
  schedules = (query: Query) => this.call<SchedulesResponse>('GET', `/schedules${queryOf(query)}`);
  scheduleCounts = (handler: string) =>
    this.call<ScheduleCountsResponse>('GET', `/schedules/counts${queryOf({ handler })}`);
  runs = (query: Query) => this.call<RunsResponse>('GET', `/runs${queryOf(query)}`);
  runCounts = (query: Query) => this.call<RunCountsResponse>('GET', `/runs/counts${queryOf(query)}`);
  changeJob = (kind: string, name: string, action: string) =>
    this.call('POST', `/${kind}/${segmentOf(name)}/${action}`);
  stepDown = () => this.call('DELETE', '/leader');
  elections = (prefix: string) => this.call<ElectionsResponse>('GET', `/elections${queryOf({ prefix })}`);
  moveElection = (name: string, to: string) =>
    this.call('POST', `/elections/${segmentOf(name)}/move${queryOf({ to })}`);
  endElection = (name: string) => this.call('DELETE', `/elections/${segmentOf(name)}`);
  entry = (key: string) => this.call<EntryResponse>('GET', `${keyPath(key)}?typed=true`);
  keys = (query: Query) => this.call<KeyPage>('GET', `/keys${queryOf(query)}`);
  write = (key: string, json: string, query: Query) =>
    this.callWithText<EntryResponse>('PUT', keyPath(key) + queryOf({ ...query, typed: 'true' }), json);
  remove = (key: string, seen: string) => this.call('DELETE', keyPath(key) + queryOf({ seen }));
  purge = () => this.call<{ readonly deleted: number }>('DELETE', '/keys?all=true');
  difference = (id: string) => this.call<DifferenceResponse>('GET', `/partitions/${segmentOf(id)}/diff`);
  resolve = (id: string, choice: object) => this.call('POST', `/partitions/${segmentOf(id)}/resolve`, choice);

  /** Saves a response as a file. A link could not send the token. */
  async download(path: string, name: string): Promise<void> {
    const response = await this.fetch(path, {
      signal: AbortSignal.timeout(DOWNLOAD_MS),
    });
    saveFile(await response.blob(), name);
  }

  export = (prefix: string) =>
    this.fetch(`/export${queryOf({ prefix })}`, {
      signal: AbortSignal.timeout(BACKUP_MS),
    });
  importProgress = () => this.call<ImportResponse>('GET', '/import');

  async import(body: File, query: Record<string, string>): Promise<StoreImportResult> {
    const headers = { 'Content-Type': 'application/x-ndjson' };
    const signal = AbortSignal.timeout(BACKUP_MS);
    return (
      await this.fetch(`/import?${new URLSearchParams(query)}`, { method: 'POST', headers, body, signal })
    ).json();
  }

  /** The event stream, starting after `lastId`. */
  async events(lastId: string | undefined): Promise<ReadableStream<Uint8Array>> {
    const headers = { ...(lastId !== undefined && { 'Last-Event-ID': lastId }) };
    const { body } = await this.fetch('/events', { headers });
    if (body === null) throw new CallError(0, 'the node sends no events');
    return body;
  }

  private call<Answer>(method: string, path: string, body?: unknown): Promise<Answer> {
    return this.callWithText(method, path, body === undefined ? undefined : JSON.stringify(body));
  }

  private async callWithText<Answer>(
    method: string,
    path: string,
    body: string | undefined,
  ): Promise<Answer> {
    const hasBody = body !== undefined;
    const headers = { ...(hasBody && { 'Content-Type': 'application/json' }) };
    const response = await this.fetch(path, {
      method,
      headers,
      signal: AbortSignal.timeout(ANSWER_MS),
      ...(hasBody && { body }),
    });
    const answer: Answer = await response.json();
    await untilReleased();
    return answer;
  }

  /** Rejects with a `CallError` unless the node answers with success. */
  private async fetch(path: string, request: Call): Promise<Response> {
    const { usesBearer } = this;
    const { token, applicationToken } = this.access.current;
    let response = await this.send(path, request, applicationToken || (usesBearer ? token : ''));
    if ([401, 403].includes(response.status) && token && !applicationToken && !usesBearer) {
      response = await this.send(path, request, token);
      this.usesBearer ||= response.ok;
    }
    if (!response.ok) throw await errorOf(response);
    if (path === '') this.isReadOnly = response.headers.get('X-Cluster-Access') === 'read-only';
    return response;
  }

  private async send(path: string, request: Call, bearer: string): Promise<Response> {
    const { token } = this.access.current;
    const headers = {
      ...request.headers,
      ...(token && { 'X-Cluster-Token': token }),
      ...(bearer && { Authorization: `Bearer ${bearer}` }),
      ...(this.viewpoint && { 'X-Cluster-Viewpoint': encodeURIComponent(this.viewpoint) }),
    };
    // Behind a load balancer, another attempt reaches another node. Only reads are repeated.
    for (let left = (request.method ?? 'GET') === 'GET' ? READS_MAX : 1; ;) {
      const response = await fetch(this.base + path, { ...request, headers, cache: 'no-store' }).catch(
        () => undefined,
      );
      if (response === undefined)
        throw new CallError(0, request.signal?.aborted ? LATE : 'the node cannot be reached');
      if (--left === 0 || !this.viewpoint || !UNAVAILABLE.includes(response.status)) return response;
    }
  }
}

export function saveFile(file: Blob, name: string): void {
  const href = URL.createObjectURL(file);
  Object.assign(document.createElement('a'), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), DOWNLOAD_MS);
}

function keyPath(key: string): string {
  return `/keys/${segmentOf(key)}`;
}

/** Browsers take `.` and `..` for steps in the path, even if they are encoded. */
function segmentOf(name: string): string {
  return name === '.' || name === '..' ? `@${name}` : encodeURIComponent(name);
}

async function errorOf(response: Response): Promise<CallError> {
  const body: unknown = await response.json().catch(() => null);
  const message: unknown =
    typeof body === 'object' && body !== null ? Reflect.get(body, 'message') : undefined;
  return new CallError(response.status, typeof message === 'string' ? message : `status ${response.status}`);
}
