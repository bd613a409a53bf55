/** The error of a failed request to etcd, with advice for operators. */
import { isRecord } from '@nest-cluster/core/engine';

/** The server has ended the request before it knew the result. */
const CANCELLED = 408;

/** A request that failed. */
export class EtcdError extends Error {
  override readonly name = 'EtcdError';

  constructor(
    message: string,
    /** HTTP status; 0 without a usable response. */
    readonly status: number,
    options?: { readonly cause?: unknown },
  ) {
    super(message, options);
  }

  /** The server has refused the request. */
  get isRefusal(): boolean {
    return this.status >= 400 && this.status < 500 && this.status !== CANCELLED;
  }

  /** The refusal is about this server, so another one may accept the request. */
  get isOfOneServer(): boolean {
    return this.isRefusal && OF_ONE_SERVER.test(this.message);
  }

  /** etcd may store the write that uses up its quota, and still answer with this error. */
  get isOverQuota(): boolean {
    return OVER_QUOTA.test(this.message);
  }

  /** The request needs a new token: there was none, it has expired, or users were changed. */
  get needsToken(): boolean {
    return NEEDS_TOKEN.test(this.message);
  }
}

/** The last two are for tokens from before a change of users or roles, in new and old versions. */
const NEEDS_TOKEN =
  /invalid auth token|user name is empty|revision of auth store is old|revision in header is old/;

/** A learner, a member that lags or was removed, and an address without the gateway. */
const OF_ONE_SERVER =
  /for learner|too many requests|not capable|permanently removed|answered (?:404(?!: etcdserver)|405|421)/;
const OVER_QUOTA = /database space exceeded/;

const TEXT_LENGTH_MAX = 300;

const ADVICE: readonly (readonly [RegExp, string])[] = [
  [/user name is empty/, 'set username and password'],
  [/authentication failed/, 'check username and password'],
  [/permission denied/, "grant the user's role the right to read and write keys with this prefix"],
  [
    OVER_QUOTA,
    'the quota is used up: compact and defragment the database, disarm the alarm, and enable auto-compaction',
  ],
  [/for learner/, 'add the voting members to the endpoints'],
  [
    /CommonName of client/,
    'with authentication, the JSON gateway needs a client certificate without a common name (CN), and username and password',
  ],
  [/request is too large|larger than max/, 'write smaller values, or raise --max-request-bytes'],
  [/^Not Found|^404 page not found/, 'there is no JSON gateway at this address; etcd 3.4 or later has one'],
];

/** The error for a response with a status other than 200. `body` is JSON, or the text of a proxy. */
export function refusalError(endpoint: string, status: number, body: string): EtcdError {
  const text = textOf(body).replace(/\s+/g, ' ').trim().slice(0, TEXT_LENGTH_MAX);
  const advice = ADVICE.find(([pattern]) => pattern.test(text))?.[1];
  const parts = [`${endpoint} answered ${status}`, text, advice];
  return new EtcdError(parts.filter(Boolean).join(': '), status);
}

/** The error for a request without a usable response. */
export function silenceError(endpoint: string, cause: unknown): EtcdError {
  return new EtcdError(`${endpoint} did not answer: ${reasonOf(cause)}`, 0, { cause });
}

function textOf(body: string): string {
  try {
    const value: unknown = JSON.parse(body);
    return isRecord(value) && typeof value['message'] === 'string' ? value['message'] : body;
  } catch {
    return body;
  }
}

/** `fetch` only reports that it failed. The reason is in the cause, whose message may be empty. */
function reasonOf(error: unknown): string {
  if (!isRecord(error)) return String(error);
  const { cause, message, code } = error;
  if (isRecord(cause)) return reasonOf(cause);
  if (typeof message === 'string' && message !== '') return message;
  return typeof code === 'string' ? code : 'unknown reason';
}
