/**
 * One dial: connects to an address, tries the keys one after the other, and runs the handshake. A node that
 * already has a new secret can still reach one that only has the old secret (W3).
 */
import { connect, type Socket } from 'node:net';
import type { NodeInfo } from '@nest-cluster/protocol';
import type { HostPort } from '../../support/contact-point.js';
import type { DialFailure, RejectReason } from '../../backend/transport.js';
import { Handshake, type HandshakeOutcome } from './handshake.js';
import type { Securer } from './security.js';
import { codeOf } from '../../support/unknown-value.js';
import type { LinkContext } from './link-context.js';

export interface DialContext {
  readonly securer: Securer;
  readonly linkContext: LinkContext;
  /** Timeout for connecting, in milliseconds. */
  readonly timeoutMs: number;
  /** Timeout for authentication, and for each step of the handshake, in milliseconds. */
  readonly handshakeMs: number;
}

/** `linked`: the handshake succeeded, and the link table has reported the link if it is new. */
export type DialResult = DialFailure | 'linked';

/** This host has no route for the address family, so the peer may still be up. */
const NO_SUCH_FAMILY = new Set(['EADDRNOTAVAIL', 'ENETUNREACH', 'EAFNOSUPPORT']);

export class Dial {
  private socket: Socket | undefined;
  private timer: NodeJS.Timeout | undefined;
  private lateTimer: NodeJS.Timeout | undefined;
  private isConnected = false;
  private isOver = false;

  /** @param over called once, with the peer if one answered; not after `abandon` */
  constructor(
    private readonly address: HostPort,
    private readonly context: DialContext,
    private readonly over: (result: DialResult, met?: NodeInfo) => void,
    private readonly late: () => void,
  ) {
    this.attempt(0);
  }

  /** A slow handshake is reported as late, but goes on: on a busy machine, a new one would only add to the load. */
  expectResult(): void {
    if (!this.isConnected || this.context.handshakeMs <= this.context.timeoutMs) return;
    this.lateTimer ??= setTimeout(() => {
      this.lateTimer = undefined;
      this.late();
    }, this.context.timeoutMs);
  }

  abandon(): void {
    this.isOver = true;
    clearTimeout(this.lateTimer);
    clearTimeout(this.timer);
    this.socket?.destroy();
  }

  private attempt(key: number): void {
    const socket = connect({ ...this.address, noDelay: true });
    this.context.linkContext.own(socket);
    this.socket = socket;
    this.limit(socket, this.context.timeoutMs);
    const failed = (error: Error): void => this.end(isRefusal(error) ? 'refused' : 'unreachable');
    socket.once('error', failed);
    socket.once('connect', () => {
      socket.off('error', failed);
      // From now on an error closes the socket, and the layer above sees the close.
      socket.on('error', () => socket.destroy());
      this.limit(socket, this.context.handshakeMs);
      this.isConnected = true;
      this.expectResult();
      this.authenticate(socket, key);
    });
  }

  private authenticate(socket: Socket, key: number): void {
    const { securer } = this.context;
    const secured = securer.connect(socket, key);
    if (!secured) return this.handshake(socket);

    let failure: Error | undefined;
    const onError = (error: Error): void => void (failure ??= error);
    const onClose = (): void => this.authenticationFailed(failure, key);
    secured.once('error', onError);
    secured.once('close', onClose);
    secured.once('secureConnect', () => {
      secured.off('close', onClose);
      const objection = securer.objection(secured);
      if (objection) {
        secured.destroy();
        return this.reject(objection, 'did not authenticate');
      }
      secured.off('error', onError);
      this.handshake(secured);
    });
  }

  private authenticationFailed(error: Error | undefined, key: number): void {
    const { securer } = this.context;
    const reason = error && securer.fault(error);
    if (!error || !reason) return this.end('unreachable');
    if (reason === 'unknownKey' && key + 1 < securer.attempts) return this.attempt(key + 1);
    this.reject(reason, securer.obstacle ?? EXPLANATIONS[securer.kind][reason] ?? error.message);
  }

  private handshake(socket: Socket): void {
    clearTimeout(this.timer);
    const { handshakeContext, makeLink } = this.context.linkContext;
    new Handshake(
      makeLink(socket, this.socket),
      'dialler',
      { ...handshakeContext, timeoutMs: this.context.handshakeMs },
      (outcome) => this.greeted(outcome),
    );
  }

  private greeted(outcome: HandshakeOutcome): void {
    switch (outcome.type) {
      case 'linked':
        return this.end('linked', outcome.peer);
      case 'self':
        return this.end('self');
      case 'rejected':
        this.context.linkContext.rejected(outcome.reason, outcome.detail);
        return this.end('rejected');
      case 'timedOut':
        return this.end('unreachable');
      case 'closed':
        return this.left(outcome.error);
    }
  }

  /**
   * In TLS 1.3 the client finishes before the server has checked its certificate, so a refusal comes late.
   */
  private left(error: Error | undefined): void {
    const { securer } = this.context;
    if (securer.kind !== 'certificates' || (error && !securer.fault(error))) return this.end('unreachable');
    this.reject(
      'certificate',
      error?.message ?? 'closed the connection after it received the certificate of this node',
    );
  }

  private reject(reason: RejectReason, detail: string): void {
    if (this.isOver) return;
    const { host, port } = this.address;
    this.context.linkContext.rejected(reason, `${host}:${port} ${detail}`);
    this.end('rejected');
  }

  private end(result: DialResult, met?: NodeInfo): void {
    if (this.isOver) return;
    this.isOver = true;
    clearTimeout(this.timer);
    clearTimeout(this.lateTimer);
    this.over(result, met);
  }

  private limit(socket: Socket, ms: number): void {
    clearTimeout(this.timer);
    this.timer = setTimeout(() => {
      this.end('unreachable');
      socket.destroy();
    }, ms);
  }
}

const PLAIN_TEXT = 'does not speak TLS: it has no secret, or is not a cluster node';
const EXPLANATIONS: Record<Securer['kind'], Partial<Record<RejectReason, string>>> = {
  psk: {
    unknownKey:
      'does not know any key of this node: its secret or cluster name differs, or it has no secret and another user',
    certificate: 'presents a certificate instead of the secret: it is not a cluster node, or has no secret',
    plainText: PLAIN_TEXT,
  },
  certificates: { plainText: PLAIN_TEXT },
  plain: {},
};

/** A name may resolve to several addresses. It counts as refused when all reachable ones refuse. */
function isRefusal(error: Error): boolean {
  const causes: readonly unknown[] =
    'errors' in error && Array.isArray(error.errors) ? error.errors : [error];
  const tried = causes.map((cause) => codeOf(cause) ?? '').filter((code) => !NO_SUCH_FAMILY.has(code));
  return tried.length > 0 && tried.every((code) => code === 'ECONNREFUSED');
}
