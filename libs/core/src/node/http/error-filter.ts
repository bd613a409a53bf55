/** Gives an error of the cluster that leaves a controller the status that lets a client act on it, instead of 500. */
import { STATUS_CODES, type ServerResponse } from 'node:http';
import {
  Catch,
  HttpException,
  Inject,
  Injectable,
  type ArgumentsHost,
  type ExceptionFilter,
  IntrinsicException,
} from '@nestjs/common';
import { ApplicationConfig, BaseExceptionFilter, HttpAdapterHost } from '@nestjs/core';
import { ClusterError, type ClusterErrorCode } from '@nest-cluster/protocol';
import type { Runtime } from '../../support/runtime.js';
import { TextLogger } from '../../telemetry/text-logger.js';
import { RUNTIME } from '../tokens.js';
import { ApplicationFilters } from '../../host/application-filters.js';

/** The other codes are faults of the program or its settings, which a retry does not mend. */
const STATUS: Readonly<Partial<Record<ClusterErrorCode, 409 | 429 | 503>>> = {
  CLUSTER_CONDITION_FAILED: 409,
  CLUSTER_KEY_TAKEN: 409,
  CLUSTER_LOCK_TAKEN: 409,
  CLUSTER_RATE_LIMITED: 429,
  CLUSTER_BUSY: 503,
  CLUSTER_CALL_TIMEOUT: 503,
  CLUSTER_ENTRIES_FULL: 503,
  CLUSTER_LOCK_LOST: 503,
  CLUSTER_MINORITY: 503,
  CLUSTER_NO_HANDLER: 503,
  CLUSTER_NO_LEADER: 503,
  CLUSTER_NODE_DOWN: 503,
  CLUSTER_NOT_LEADER: 503,
  CLUSTER_NOT_STARTED: 503,
  CLUSTER_QUORUM_UNAVAILABLE: 503,
  CLUSTER_STOPPED: 503,
  CLUSTER_STORE_BUSY: 503,
  CLUSTER_DISK_FAILED: 503,
  CLUSTER_STORE_FULL: 503,
  CLUSTER_STORE_NOT_READY: 503,
  CLUSTER_STORE_UNAVAILABLE: 503,
};

/** The time of a failover with the default lease, in seconds. */
const RETRY_AFTER = '2';
const LOG_INTERVAL_MS = 10_000;

/** The message of the cause names keys and nodes, which are not for clients. */
class ClusterHttpException extends HttpException {
  readonly isClusterError = true;
  readonly code: ClusterErrorCode;

  constructor(cause: ClusterError, statusCode: number) {
    super({ statusCode, message: STATUS_CODES[statusCode], code: cause.code }, statusCode, { cause });
    this.code = cause.code;
  }
}

/** Apollo's driver would overwrite the code of an `HttpException`. */
class ClusterGraphqlException extends IntrinsicException {
  readonly isClusterError = true;
  readonly code: ClusterErrorCode;
  readonly extensions: object;

  constructor(
    override readonly cause: ClusterError,
    status: number,
  ) {
    super(STATUS_CODES[status]);
    this.code = cause.code;
    this.extensions = { code: cause.code, status };
  }
}

/** Applications of one process may share a filter. */
const adapted = new WeakSet<object>();

@Catch(ClusterError)
@Injectable()
export class ClusterErrorFilter implements ExceptionFilter<ClusterError> {
  private readonly logger = new TextLogger('Cluster');
  private readonly loggedAt = new Map<ClusterErrorCode, number>();

  constructor(
    @Inject(ApplicationConfig) application: ApplicationConfig,
    @Inject(HttpAdapterHost) private readonly http: HttpAdapterHost,
    @Inject(ApplicationFilters) filters: ApplicationFilters,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    // Nest asks the last filter first, and adds those of the application after it has created all providers. As an `APP_FILTER`, this
    // one would come before those of the root module.
    application.addGlobalFilter(this);
    filters.beforeBinding(() => {
      for (const { target, catches } of filters.list())
        if (catches.length === 0 || catches.includes(Error)) this.adapt(target);
    });
  }

  catch(error: ClusterError, host: ArgumentsHost): void {
    const exception = this.translate(error, host);
    if (host.getType() === 'http')
      return new BaseExceptionFilter(this.http.httpAdapter).catch(exception, host);
    // Microservices and GraphQL handle an error as usual if the filter returns nothing.
    if (exception !== error) throw exception;
  }

  /** Nest calls one filter only. One that catches everything knows the status of an `HttpException`, so it gets one. */
  private adapt(filter: object): void {
    const handle: unknown = Reflect.get(filter, 'catch');
    if (adapted.has(filter) || typeof handle !== 'function') return;
    adapted.add(filter);
    const translate = this.translate.bind(this);
    Reflect.set(filter, 'catch', function (this: object, error: unknown, host: ArgumentsHost): unknown {
      return Reflect.apply(handle, this, [translate(error, host), host]);
    });
  }

  private translate(error: unknown, host: ArgumentsHost): unknown {
    if (!(error instanceof ClusterError) || 'isClusterError' in error) return error;
    const status = STATUS[error.code];
    const transport = host.getType<string>();
    if (status === undefined || (transport !== 'http' && transport !== 'graphql')) return error;
    if (transport === 'http') {
      // Middleware gets Node's own response, also with Fastify.
      const reply = host.switchToHttp().getResponse<ServerResponse | { readonly raw: ServerResponse }>();
      const response = 'raw' in reply ? reply.raw : reply;
      if (response.headersSent) return error;
      if (status === 503) response.setHeader('Retry-After', RETRY_AFTER);
      else if ('retryAfterMs' in error)
        response.setHeader('Retry-After', Math.ceil(Number(error.retryAfterMs) / 1_000));
    }
    if (status === 503) this.log(error);
    return transport === 'http'
      ? new ClusterHttpException(error, status)
      : new ClusterGraphqlException(error, status);
  }

  private log({ code, message }: ClusterError): void {
    const now = this.runtime.mono();
    if (now - (this.loggedAt.get(code) ?? -Infinity) < LOG_INTERVAL_MS) return;
    this.loggedAt.set(code, now);
    this.logger.warn(`requests are answered with 503: ${code}: ${message}`);
  }
}
