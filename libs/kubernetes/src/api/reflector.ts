/**
 * Keeps a copy of a list of objects: reads it in pages, then watches for changes. D2: it never ends. A silent
 * watch is closed and restarted. If the server no longer has the version (410), the list is read again. After
 * any other failure the copy is kept, and the request is retried later.
 */
import { growingDelay, isRecord, pause } from '@nest-cluster/core/internal';
import type { KubernetesApi } from './kubernetes-api.js';
import { errorOf, KubernetesApiError } from './api-error.js';

/** The part of an object that a list needs. */
export interface ApiObject {
  readonly metadata?: { readonly name?: string; readonly resourceVersion?: string };
}

export interface ReflectorTiming {
  /** Maximum number of objects per page. */
  readonly pageSize: number;
  readonly requestTimeoutMs: number;
  /** Time after which the server ends a watch, in seconds. */
  readonly watchSeconds: number;
  /** Maximum time without data in a watch, in milliseconds. Servers send a bookmark about once a minute. */
  readonly silenceMs: number;
  readonly retryMinMs: number;
  readonly retryMaxMs: number;
}

export const REFLECTOR_TIMING: ReflectorTiming = {
  pageSize: 500,
  requestTimeoutMs: 10_000,
  watchSeconds: 240,
  silenceMs: 100_000,
  retryMinMs: 500,
  retryMaxMs: 30_000,
};

export interface ReflectorTask<Kept> {
  readonly path: string;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
  readonly timing?: Partial<ReflectorTiming>;
  /** Extracts the data to keep from an object. */
  read(object: ApiObject): Kept;
  /** Receives the complete copy by name, after every change. */
  changed(kept: ReadonlyMap<string, Kept>): void;
  /** The server has accepted a watch. */
  watched(): void;
  /** The copy may be outdated until the next `changed`. */
  failed(error: KubernetesApiError, during: 'list' | 'watch'): void;
}

/** Maximum number of pages in a list. Limits the number of objects to 500 pages of 500. */
const PAGES_MAX = 500;
const GONE = 410;

export class Reflector<Kept> {
  private readonly timing: ReflectorTiming;
  private kept = new Map<string, Kept>();
  private version = '';
  private failures = 0;
  /** The last watch or list failed with 410. */
  private hasExpired = false;
  private fresh = false;

  constructor(
    private readonly api: KubernetesApi,
    private readonly task: ReflectorTask<Kept>,
  ) {
    this.timing = { ...REFLECTOR_TIMING, ...task.timing };
  }

  /** The copy is up to date, as far as known. */
  get isFresh(): boolean {
    return this.fresh;
  }

  /** Resolves when the signal aborts. Never rejects. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        if (!this.fresh) await this.list(signal);
        while (!signal.aborted) await this.watch(signal);
      } catch (thrown) {
        if (signal.aborted) return;
        const error = errorOf(thrown);
        const during = this.fresh ? 'watch' : 'list';
        this.fresh = false;
        // The server works, even if it was down before. Only a second 410 in a row has to wait.
        const isExpired = error.status === GONE && !this.hasExpired;
        this.hasExpired = error.status === GONE;
        if (isExpired) continue;
        this.task.failed(error, during);
        await pause(this.waitMs(error), signal, this.api.runtime);
      }
    }
  }

  /** Reads the complete list. */
  async list(signal: AbortSignal): Promise<void> {
    const { path, labelSelector, fieldSelector } = this.task;
    const { pageSize, requestTimeoutMs } = this.timing;
    const kept = new Map<string, Kept>();
    let next: string | undefined;
    let version = '';
    for (let page = 0; page < PAGES_MAX; page++) {
      const query = { labelSelector, fieldSelector, limit: String(pageSize), continue: next };
      const answer = await this.api.call({ method: 'GET', path, query, signal, timeoutMs: requestTimeoutMs });
      const list = readList(answer, path);
      for (const object of list.items) kept.set(nameOf(object), this.task.read(object));
      ({ version, next } = list);
      if (next === undefined) break;
    }
    this.kept = kept;
    this.version = version;
    this.fresh = true;
    this.task.changed(kept);
  }

  private async watch(signal: AbortSignal): Promise<void> {
    const { path, labelSelector, fieldSelector } = this.task;
    const { watchSeconds, silenceMs } = this.timing;
    const { runtime } = this.api;
    const began = runtime.clocks().mono;
    let events = 0;
    await this.api.stream({
      path,
      query: {
        labelSelector,
        fieldSelector,
        watch: 'true',
        allowWatchBookmarks: 'true',
        resourceVersion: this.version,
        timeoutSeconds: String(watchSeconds),
      },
      silenceMs,
      signal,
      opened: () => this.task.watched(),
      line: (text) => {
        events++;
        this.take(JSON.parse(text));
      },
    });
    this.hasExpired = false;
    // Avoids a tight loop if the server accepts watches and closes them at once.
    if (events === 0 && runtime.clocks().mono - began < this.timing.retryMinMs) {
      this.failures++;
      await pause(this.waitMs(), signal, runtime);
    } else this.failures = 0;
  }

  private take(event: unknown): void {
    const { type, object } = readEvent(event);
    if (type === 'ERROR') throw statusError(object, this.task.path);
    this.hasExpired = false;
    this.failures = 0;
    this.version = object.metadata?.resourceVersion ?? this.version;
    if (type === 'BOOKMARK') return;
    if (type === 'DELETED') this.kept.delete(nameOf(object));
    else this.kept.set(nameOf(object), this.task.read(object));
    this.task.changed(this.kept);
  }

  private waitMs(error?: KubernetesApiError): number {
    const { retryMinMs, retryMaxMs } = this.timing;
    const backoff = growingDelay(retryMinMs, this.failures++, retryMaxMs);
    return Math.max(error?.retryAfterMs ?? 0, backoff * (0.5 + this.api.runtime.random() / 2));
  }
}

function nameOf(object: ApiObject): string {
  return object.metadata?.name ?? '';
}

function readList(answer: unknown, path: string) {
  if (!isRecord(answer) || !Array.isArray(answer['items']) || !isRecord(answer['metadata'])) {
    throw new KubernetesApiError(`the Kubernetes API returned no list for ${path}`, 0);
  }
  const { resourceVersion, continue: next } = answer['metadata'];
  const items: readonly unknown[] = answer['items'];
  return {
    items: items.filter(isRecord) as readonly ApiObject[],
    version: typeof resourceVersion === 'string' ? resourceVersion : '',
    next: typeof next === 'string' && next !== '' ? next : undefined,
  };
}

function readEvent(event: unknown): { readonly type: string; readonly object: ApiObject } {
  if (!isRecord(event) || !isRecord(event['object'])) {
    throw new KubernetesApiError('the Kubernetes API sent an invalid event', 0);
  }
  return { type: String(event['type']), object: event['object'] as ApiObject };
}

function statusError(status: object, path: string): KubernetesApiError {
  const { code, message } = status as { readonly code?: number; readonly message?: string };
  return new KubernetesApiError(`the Kubernetes API ended the watch of ${path}: ${message}`, code ?? 0);
}
