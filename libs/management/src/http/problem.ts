/**
 * The format of all errors: `{ statusCode, code, message }`. Errors of the cluster keep their code.
 * Unexpected errors are logged, and the response omits their details.
 */
import { HttpException } from '@nestjs/common';
import { ClusterError, type ClusterErrorCode } from '@nest-cluster/core';
import type { ProblemBody } from '../openapi/response-types.js';

/** Possible values of `code`: that of a `ClusterError`, or one for the request itself. */
export type ProblemCode =
  | ClusterErrorCode
  | 'BAD_REQUEST'
  | 'UNAUTHORIZED'
  | 'FORBIDDEN'
  | 'NOT_FOUND'
  | 'METHOD_NOT_ALLOWED'
  | 'REQUEST_TIMEOUT'
  | 'CONFLICT'
  | 'PAYLOAD_TOO_LARGE'
  | 'UNSUPPORTED_MEDIA_TYPE'
  | 'TOO_MANY_REQUESTS'
  | 'UNAVAILABLE'
  | 'INTERNAL';

/** An error that the caller can correct, or a temporary one. */
export class Problem extends HttpException {
  constructor(
    statusCode: number,
    code: ProblemCode,
    message: string,
    readonly headers: Readonly<Record<string, string>> = {},
  ) {
    super({ statusCode, code, message } satisfies ProblemBody, statusCode);
  }
}

export const badRequest = (message: string) => new Problem(400, 'BAD_REQUEST', message);
export const notFound = (message: string) => new Problem(404, 'NOT_FOUND', message);
export const conditionFailed = (message: string, headers?: Readonly<Record<string, string>>) =>
  new Problem(412, 'CLUSTER_CONDITION_FAILED', message, headers);
export const conflict = (message: string) => new Problem(409, 'CONFLICT', message);
export const tooLarge = (bytesMax: number) =>
  new Problem(413, 'PAYLOAD_TOO_LARGE', `the body is larger than ${bytesMax} bytes`);
export const unsupported = (message: string) => new Problem(415, 'UNSUPPORTED_MEDIA_TYPE', message);
export const methodNotAllowed = (method: string, allowed = 'GET, HEAD, PUT, POST, DELETE') =>
  new Problem(405, 'METHOD_NOT_ALLOWED', `${method} is not supported here`, { Allow: allowed });
/** The connection must be closed, because the rest of the body may never arrive. */
export const tooSlow = (ms: number) =>
  new Problem(408, 'REQUEST_TIMEOUT', `the body did not arrive within ${ms} ms`, { Connection: 'close' });
export const busy = () =>
  new Problem(503, 'UNAVAILABLE', 'too many requests with incomplete bodies; try again', {
    'Retry-After': '1',
  });
export const noSuchCall = () => notFound('there is no such call');
export const unavailable = (message: string) => new Problem(503, 'UNAVAILABLE', message);

const STATUS_OF: Readonly<Partial<Record<ClusterErrorCode, number>>> = {
  CLUSTER_OPTIONS_INVALID: 400,
  CLUSTER_KEY_INVALID: 400,
  CLUSTER_IMPORT_INVALID: 400,
  CLUSTER_VALUE_INVALID: 400,
  CLUSTER_VALUE_TOO_LARGE: 413,
  CLUSTER_NODE_UNKNOWN: 404,
  CLUSTER_PARTITION_UNKNOWN: 404,
  CLUSTER_PARTITION_DECIDED: 409,
  CLUSTER_OBSERVER: 409,
  CLUSTER_KEY_TAKEN: 409,
  CLUSTER_CONDITION_FAILED: 412,
  CLUSTER_NO_LEADER: 503,
  CLUSTER_NO_GUARANTEE: 503,
  CLUSTER_RECOVERY_REFUSED: 409,
  CLUSTER_NOT_LEADER: 503,
  CLUSTER_NOT_STARTED: 503,
  CLUSTER_STOPPED: 503,
  CLUSTER_NODE_DOWN: 503,
  CLUSTER_NO_HANDLER: 503,
  CLUSTER_HANDLER_FAILED: 503,
  CLUSTER_BUSY: 503,
  CLUSTER_CALL_TIMEOUT: 503,
  CLUSTER_QUORUM_UNAVAILABLE: 503,
  CLUSTER_MINORITY: 503,
  CLUSTER_STORE_NOT_READY: 503,
  CLUSTER_STORE_BUSY: 503,
  CLUSTER_DISK_FAILED: 503,
  CLUSTER_STORE_FULL: 503,
  CLUSTER_STORE_UNAVAILABLE: 503,
  CLUSTER_ENTRY_UNREADABLE: 503,
};

const CODE_OF: Readonly<Record<number, ProblemCode>> = {
  400: 'BAD_REQUEST',
  401: 'UNAUTHORIZED',
  403: 'FORBIDDEN',
  404: 'NOT_FOUND',
  405: 'METHOD_NOT_ALLOWED',
  408: 'REQUEST_TIMEOUT',
  409: 'CONFLICT',
  413: 'PAYLOAD_TOO_LARGE',
  415: 'UNSUPPORTED_MEDIA_TYPE',
  503: 'UNAVAILABLE',
};

/** The error response; undefined for an unexpected error. */
export function problemOf(error: unknown): ProblemBody | undefined {
  // Core hides the message of its errors from each filter that catches everything, and so from ours. An operator needs it.
  if (error instanceof HttpException && 'isClusterError' in error && error.cause instanceof ClusterError) {
    const { code, message } = error.cause;
    return { statusCode: STATUS_OF[code] ?? error.getStatus(), code, message };
  }
  if (error instanceof ClusterError) {
    const statusCode = STATUS_OF[error.code];
    return statusCode === undefined ? undefined : { statusCode, code: error.code, message: error.message };
  }
  // An exception of an application's guard keeps its status and message.
  if (!(error instanceof HttpException)) return undefined;
  const statusCode = error.getStatus();
  const body = error.getResponse();
  const code = typeof body === 'object' && 'code' in body ? String(body.code) : CODE_OF[statusCode];
  return { statusCode, code: code ?? 'BAD_REQUEST', message: error.message };
}

export const INTERNAL: ProblemBody = {
  statusCode: 500,
  code: 'INTERNAL',
  message: 'unexpected error; see the log of this node',
};
