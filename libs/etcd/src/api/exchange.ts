/** One request to the JSON gateway of etcd. A response has one message, or one per line. */
import { StringDecoder } from 'node:string_decoder';
import { BACKGROUND_RUNTIME, isRecord, withoutNewTrace } from '@nest-cluster/core/engine';
import { EtcdError, refusalError, silenceError } from './etcd-error.js';

/** Sends a request, as `fetch` does. Must support `signal`. */
export type EtcdFetch = (
  url: string,
  request: {
    readonly method: 'POST';
    readonly headers: Record<string, string>;
    readonly body: string;
    readonly signal: AbortSignal;
  },
) => Promise<{ readonly status: number; readonly body: AsyncIterable<Uint8Array> | null }>;

/** A message from etcd. All fields may be missing or invalid. */
export type Message = Readonly<Record<string, unknown>>;

export interface Exchange {
  readonly fetch: EtcdFetch;
  /** URL of the server. */
  readonly endpoint: string;
  /** Path of the operation, such as `/v3/kv/range`. */
  readonly path: string;
  readonly body: object;
  readonly token: string | undefined;
  /** Maximum time without a message, in milliseconds. */
  readonly silenceMs: number;
  readonly signal: AbortSignal;
}

/** Maximum length of a message, in characters. A list of 4,096 nodes needs 2 MiB. */
const MESSAGE_LENGTH_MAX = 16 * 1024 * 1024;
const REFUSAL_LENGTH_MAX = 10_000;
/** Status of the error for a longer message. All servers would send the same one. */
export const TOO_LONG = 413;

/** The messages of the response. Throws `EtcdError`. Closes the connection if the caller stops early. */
export async function* exchange(request: Exchange): AsyncGenerator<Message, void, void> {
  const { fetch, endpoint, path, body, token, silenceMs, signal } = request;
  const closing = new AbortController();
  const abort = (): void => closing.abort(signal.reason);
  const expire = (): void => closing.abort(new Error(`no response within ${Math.round(silenceMs)} ms`));
  let callOff = BACKGROUND_RUNTIME.after(silenceMs, expire);
  signal.addEventListener('abort', abort, { once: true });
  if (signal.aborted) abort();
  let isRead = false;
  try {
    const response = await withoutNewTrace(() =>
      fetch(endpoint.replace(/\/$/, '') + path, {
        method: 'POST',
        headers: {
          // Without it, etcd takes the certificate of its own gateway for the user, and asks for no token.
          Accept: 'application/json',
          'Content-Type': 'application/json',
          ...(token !== undefined && { Authorization: token }),
        },
        body: JSON.stringify(body),
        signal: closing.signal,
      }),
    );
    if (response.status !== 200)
      throw refusalError(endpoint, response.status, await startOf(response.body ?? []));
    for await (const line of linesOf(response.body ?? [])) {
      callOff();
      callOff = BACKGROUND_RUNTIME.after(silenceMs, expire);
      yield messageFrom(line);
    }
    isRead = true;
  } catch (error) {
    if (error instanceof EtcdError) throw error;
    throw silenceError(endpoint, closing.signal.aborted ? closing.signal.reason : error);
  } finally {
    callOff();
    signal.removeEventListener('abort', abort);
    // Only if necessary, because this takes a fifth of the time of a request.
    if (!isRead) closing.abort();
  }
}

type Chunks = AsyncIterable<Uint8Array> | readonly Uint8Array[];

async function* linesOf(chunks: Chunks): AsyncGenerator<string, void, void> {
  const decoder = new StringDecoder('utf8');
  let rest = '';
  for await (const chunk of chunks) {
    const lines = (rest + decoder.write(Buffer.from(chunk))).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) if (line !== '') yield line;
    if (rest.length > MESSAGE_LENGTH_MAX)
      throw new EtcdError(`the response is longer than ${MESSAGE_LENGTH_MAX} characters`, TOO_LONG);
  }
  if (rest !== '') yield rest;
}

async function startOf(chunks: Chunks): Promise<string> {
  let text = '';
  for await (const chunk of chunks) {
    text += Buffer.from(chunk).toString('utf8');
    if (text.length > REFUSAL_LENGTH_MAX) break;
  }
  return text;
}

/** Streams wrap each message in `result`. Every message of etcd has a header, unlike those of other servers. */
function messageFrom(line: string): Message {
  const value = parseLine(line);
  const message = isRecord(value) && isRecord(value['result']) ? value['result'] : value;
  if (isRecord(message) && isRecord(message['header'])) return message;
  throw new Error('this is no answer of etcd: it is no JSON with a header');
}

/** The error of the parser would quote the line, and a response that was cut off contains entries. */
function parseLine(line: string): unknown {
  try {
    return JSON.parse(line);
  } catch {
    return undefined;
  }
}
