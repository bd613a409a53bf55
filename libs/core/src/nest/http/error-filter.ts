/** Gives an error of the cluster that leaves a controller the status that lets a client act on it, instead of 500. */
import { OutgoingMessage, STATUS_CODES } from 'node:http';
import {
  Catch,
  HttpException,
  Inject,
  Injectable,
  type ArgumentsHost,
  type ExceptionFilter,
} from '@nestjs/common';
import { ApplicationConfig, BaseExceptionFilter, HttpAdapterHost } from '@nestjs/core';
import { ClusterError, type ClusterErrorCode } from '@nest-cluster/protocol';
import type { Runtime } from '../../ports/runtime.js';
import { TextLogger } from '../text-logger.js';
import { RUNTIME } from '../tokens.js';

/** The other codes are faults of the program or its settings, which a retry does not mend. */
const STATUS: Readonly<Partial<Record<ClusterErrorCode, 409 | 503>>> = {
  CLUSTER_CONDITION_FAILED: 409,
  CLUSTER_KEY_TAKEN: 409,
  CLUSTER_LOCK_TAKEN: 409,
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

@Catch(ClusterError)
@Injectable()
export class ClusterErrorFilter implements ExceptionFilter<ClusterError> {
  private readonly logger = new TextLogger('Cluster');
  private readonly loggedAt = new Map<ClusterErrorCode, number>();

  constructor(
    @Inject(ApplicationConfig) application: ApplicationConfig,
    @Inject(HttpAdapterHost) private readonly http: HttpAdapterHost,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    // Nest asks the last filter first, and adds those of the application after it has created all providers. As an `APP_FILTER`, this
    // one would come before those of the root module.
    application.addGlobalFilter(this);
  }

  catch(error: ClusterError, host: ArgumentsHost): void {
    // Microservices and GraphQL handle an error as usual if the filter returns nothing.
    if (host.getType() !== 'http') return;
    const { httpAdapter } = this.http;
    const usual = new BaseExceptionFilter(httpAdapter);
    const { code } = error;
    const statusCode = STATUS[code];
    const response = host.switchToHttp().getResponse<object>();
    if (statusCode === undefined || httpAdapter.isHeadersSent(response)) return usual.catch(error, host);
    if (statusCode === 503) {
      // Middleware gets Node's own response, also with Fastify.
      if (response instanceof OutgoingMessage) response.setHeader('Retry-After', RETRY_AFTER);
      else httpAdapter.setHeader(response, 'Retry-After', RETRY_AFTER);
      this.log(error);
    }
    // The error's message names keys and nodes, which are not for clients.
    usual.catch(new HttpException({ statusCode, message: STATUS_CODES[statusCode], code }, statusCode), host);
  }

  private log({ code, message }: ClusterError): void {
    const now = this.runtime.mono();
    if (now - (this.loggedAt.get(code) ?? -Infinity) < LOG_INTERVAL_MS) return;
    this.loggedAt.set(code, now);
    this.logger.warn(`requests are answered with 503: ${code}: ${message}`);
  }
}
