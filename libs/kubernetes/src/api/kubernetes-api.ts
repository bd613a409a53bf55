/**
 * Requests to the API server, each with a timeout. The client library provides address and credentials only.
 * The requests are made here, because a lease needs the time at which a request was sent, and a silent watch
 * must be closed. Every request opens a new connection, so none waits for a dead one.
 */
import { request as requestPlain, type IncomingMessage } from 'node:http';
import { request as requestTls, type RequestOptions } from 'node:https';
import { withoutNewTrace } from '@nest-cluster/core/engine';
import {
  BACKGROUND_RUNTIME,
  orAborted,
  withAnySignal,
  type BackgroundRuntime,
} from '@nest-cluster/core/internal';
import { KubernetesApiError, refusalError, silenceError } from './api-error.js';
import { CurrentConfig } from './current-config.js';
import type { LoadKubeConfig } from './kube-access.js';
import { readLines } from './line-reader.js';
import { VERSION } from './version.js';

/** Maximum size of a response, in bytes: a page of 500 pods of 30 KiB each. */
const BODY_BYTES_MAX = 16 * 1024 * 1024;
const UNAUTHORIZED = 401;
/** Shown in audit logs and in the managed fields of objects. */
const USER_AGENT = `nest-cluster/${VERSION}`;

const CONTENT_TYPES: Readonly<Partial<Record<ApiCall['method'], string>>> = {
  PATCH: 'application/json-patch+json',
};

export interface ApiCall {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE' | 'PATCH';
  readonly path: string;
  readonly query?: Readonly<Record<string, string | undefined>>;
  readonly body?: unknown;
  readonly timeoutMs: number;
  readonly signal?: AbortSignal;
}

export interface ApiStream {
  readonly path: string;
  readonly query: Readonly<Record<string, string | undefined>>;
  /** Maximum time without data before the stream is closed, in milliseconds. */
  readonly silenceMs: number;
  readonly signal: AbortSignal;
  /** Called when the server has accepted the request. */
  readonly opened: () => void;
  readonly line: (text: string) => void;
}

export class KubernetesApi {
  private readonly config: CurrentConfig;

  constructor(
    load: LoadKubeConfig,
    readonly runtime: BackgroundRuntime = BACKGROUND_RUNTIME,
  ) {
    this.config = new CurrentConfig(load, runtime);
  }

  /** The namespace in the configuration: the pod's own, or that of the kubeconfig's context. */
  async namespace(): Promise<string | undefined> {
    const config = await this.config.get();
    return config.getContextObject(config.getCurrentContext())?.namespace;
  }

  /** Resolves with the JSON of the response. Rejects with `KubernetesApiError`. */
  async call(call: ApiCall): Promise<unknown> {
    const text = await this.open(call, async (response, { path }) => {
      let size = 0;
      const chunks: Buffer[] = [];
      for await (const chunk of response) {
        const bytes = Buffer.from(chunk);
        size += bytes.length;
        if (size > BODY_BYTES_MAX)
          throw new Error(`the response to ${path} is longer than ${BODY_BYTES_MAX} bytes`);
        chunks.push(bytes);
      }
      return Buffer.concat(chunks).toString('utf8');
    });
    try {
      return JSON.parse(text);
    } catch (cause) {
      throw silenceError(call.method, call.path, new Error('the response is not JSON', { cause }));
    }
  }

  /**
   * Resolves when the server ends the stream. Rejects with `KubernetesApiError` when it breaks or is silent
   * for too long.
   */
  async stream({ path, query, silenceMs, signal, opened, line }: ApiStream): Promise<void> {
    const silence = new AbortController();
    const giveUp = (): void => silence.abort(new Error(`no data for ${silenceMs} ms`));
    let callOff = this.runtime.after(silenceMs, giveUp);
    try {
      await withAnySignal([signal, silence.signal], (both) =>
        this.open({ method: 'GET', path, query, timeoutMs: silenceMs, signal: both }, (response) => {
          response.socket.setKeepAlive(true, 30_000);
          opened();
          return readLines(response, (text) => {
            callOff();
            callOff = this.runtime.after(silenceMs, giveUp);
            line(text);
          });
        }),
      );
    } finally {
      callOff();
    }
  }

  /**
   * Sends a request. After a 401 it is repeated once with new credentials, because the tokens of service
   * accounts are rotated.
   */
  private async open<T>(
    call: ApiCall,
    read: (response: IncomingMessage, call: ApiCall) => Promise<T>,
  ): Promise<T> {
    try {
      return await this.attempt(call, read);
    } catch (error) {
      if (!(error instanceof KubernetesApiError) || error.status !== UNAUTHORIZED) throw error;
      this.config.refused();
      return await this.attempt(call, read);
    }
  }

  private async attempt<T>(
    call: ApiCall,
    read: (response: IncomingMessage, call: ApiCall) => Promise<T>,
  ): Promise<T> {
    const timeout = new AbortController();
    const giveUp = (): void => timeout.abort(new Error(`no response within ${call.timeoutMs} ms`));
    const callOff = this.runtime.after(call.timeoutMs, giveUp);
    const signals = call.signal ? [call.signal, timeout.signal] : [timeout.signal];
    try {
      return await withAnySignal(signals, (signal) => this.exchange(call, signal, callOff, read));
    } finally {
      callOff();
    }
  }

  private async exchange<T>(
    call: ApiCall,
    signal: AbortSignal,
    callOff: () => void,
    read: (response: IncomingMessage, call: ApiCall) => Promise<T>,
  ): Promise<T> {
    const { method, path } = call;
    try {
      // An external program may provide the credentials and hang.
      const response = await orAborted(this.send(call, signal), signal);
      const { statusCode = 0, headers } = response;
      if (statusCode >= 200 && statusCode < 300) {
        // After the first byte, the stream has its own timeout.
        if (call.query?.['watch'] !== undefined) callOff();
        return await read(response, call);
      }
      const body = await bodyStart(response);
      throw refusalError({ status: statusCode, method, path, body, retryAfter: headers['retry-after'] });
    } catch (error) {
      if (error instanceof KubernetesApiError) throw error;
      if (!call.signal?.aborted) this.config.unanswered();
      throw silenceError(method, path, signal.aborted ? signal.reason : error);
    }
  }

  private async send({ method, path, query, body }: ApiCall, signal: AbortSignal): Promise<IncomingMessage> {
    const config = await this.config.get();
    const server = config.getCurrentCluster()?.server;
    if (server === undefined) throw new Error('the kubeconfig names no cluster');
    const text = body === undefined ? undefined : JSON.stringify(body);
    const headers = {
      Accept: 'application/json',
      'User-Agent': USER_AGENT,
      ...(text !== undefined && { 'Content-Type': CONTENT_TYPES[method] ?? 'application/json' }),
    };
    const options: RequestOptions = { method, headers, signal };
    await config.applyToHTTPSOptions(options);
    signal.throwIfAborted();
    const url = new URL(server.replace(/\/$/, '') + path);
    for (const [name, value] of Object.entries(query ?? {})) {
      if (value !== undefined) url.searchParams.set(name, value);
    }
    return await new Promise<IncomingMessage>((resolve, reject) => {
      const send = url.protocol === 'http:' ? requestPlain : requestTls;
      withoutNewTrace(() => send(url, options, resolve).on('error', reject).end(text));
    });
  }
}

/** The first part of an error response. The rest is discarded with the connection. */
async function bodyStart(response: IncomingMessage): Promise<string> {
  let text = '';
  for await (const chunk of response) {
    text += String(chunk);
    if (text.length > 10_000) break;
  }
  return text;
}
