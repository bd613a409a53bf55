/** Logs the address of the page with the generated token, once the application listens. */
import type { AddressInfo } from 'node:net';
import { Inject, Injectable } from '@nestjs/common';
import { ApplicationConfig, HttpAdapterHost } from '@nestjs/core';
import { RESOLVED_MANAGEMENT, type ResolvedManagement } from '../management-options.js';
import { isWildcard, TextLogger } from '@nest-cluster/core/internal';

/** The required part of an HTTP or HTTPS server. */
interface Server {
  address(): AddressInfo | string | null;
  /** Only defined on HTTPS servers. */
  readonly setSecureContext?: unknown;
}

@Injectable()
export class PageAnnouncer {
  private readonly logger = new TextLogger('ClusterManagement');

  constructor(
    @Inject(HttpAdapterHost) host: HttpAdapterHost,
    @Inject(ApplicationConfig) private readonly application: ApplicationConfig,
    @Inject(RESOLVED_MANAGEMENT) private readonly management: ResolvedManagement,
  ) {
    if (management.isDrawn) host.listen$.subscribe(() => this.announce(host));
  }

  private announce({ httpAdapter }: HttpAdapterHost): void {
    const server: Server = httpAdapter.getHttpServer();
    const address = server.address();
    if (typeof address !== 'object' || address === null) return;
    const scheme = server.setSecureContext === undefined ? 'http' : 'https';
    const segments = [this.application.getGlobalPrefix(), this.management.path, 'ui'];
    const path = segments
      .map((segment) => segment.replace(/^\/+|(?<!\/)\/+$/g, ''))
      .filter(Boolean)
      .join('/');
    const page = `${scheme}://${hostOf(address)}:${address.port}/${path}`;
    this.logger.log(
      `no token is set, so one was generated: ${page}?token=${this.management.token?.reveal()}`,
    );
  }
}

/** A wildcard address is replaced by loopback. */
function hostOf({ address, family }: AddressInfo): string {
  if (isWildcard(address)) return 'localhost';
  return family === 'IPv6' ? `[${address}]` : address;
}
