/**
 * Accepts connections, authenticates them and runs the handshake. Pending connections are limited in number
 * and in time. A new one evicts the oldest, so idle connections cannot keep a node out (W5).
 */
import { createServer, type Server, type Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { ClusterError } from '@nest-cluster/protocol';
import type { RejectReason } from '../../backend/transport.js';
import { Handshake, type HandshakeOutcome } from './handshake.js';
import { HANDSHAKES_PENDING_MAX } from '../../codecs/limits.js';
import type { Link } from './link.js';
import { KEY_FOUND, type Securer } from './security.js';
import type { LinkContext } from './link-context.js';
import { resetSocket } from './reset-socket.js';

/** An accepted connection whose handshake is not complete. */
interface PendingConnection {
  readonly socket: Socket;
  readonly path: string;
  readonly remote: string;
  readonly timer: NodeJS.Timeout;
  /** Authenticated. The handshake reports the outcome. */
  inHandshake: boolean;
  /** The client has named a key of this node, so it is a node. */
  hasKey: boolean;
}

export interface LinkServerOptions {
  readonly host: string;
  readonly port: number;
  readonly handshakeTimeoutMs: number;
  readonly handshakesPendingMax?: number;
}

export class LinkServer {
  private readonly server: Server;
  /**
   * Oldest first. The key is both ends of the connection, which a TLS socket shares with its underlying
   * socket.
   */
  private readonly pending = new Map<string, PendingConnection>();
  private linkContext: LinkContext | undefined;
  private binding: Promise<number> | undefined;

  constructor(
    private readonly options: LinkServerOptions,
    private readonly securer: Securer,
    /** Takes ownership of every socket, so it is closed with the transport. */
    private readonly own: (socket: Socket) => void,
  ) {
    this.server = createServer({ noDelay: true }, (socket) => this.accepted(socket));
    securer.server?.on(KEY_FOUND, (socket: TLSSocket) => {
      const connection = this.pending.get(pathOf(socket));
      if (connection) connection.hasKey = true;
    });
    securer.server?.on('secureConnection', (socket) => this.authenticated(socket));
    securer.server?.on('tlsClientError', (error, socket) => this.authenticationFailed(error, socket));
  }

  listen(): Promise<number> {
    const { host, port } = this.options;
    const { server } = this;
    this.binding = new Promise((resolve, reject) => {
      const failed = (cause: NodeJS.ErrnoException): void =>
        reject(new ClusterError('CLUSTER_BIND_FAILED', bindFailure(host, port, cause), { cause }));
      server.once('error', failed);
      // Workers of node:cluster would share the port otherwise, and a link could reach any of them.
      server.listen({ host, port, exclusive: true }, () => {
        server.off('error', failed);
        // Running out of file descriptors must not end the process. The kernel queues the connections.
        server.on('error', () => undefined);
        const address = server.address();
        resolve(typeof address === 'object' && address ? address.port : port);
      });
    });
    return this.binding;
  }

  /** Starts to run handshakes, also on connections that were accepted before. */
  open(linkContext: LinkContext): void {
    const first = this.linkContext === undefined;
    this.linkContext = linkContext;
    if (first) for (const { socket } of this.pending.values()) this.admit(socket, linkContext);
  }

  /** A handshake that goes on would give the next incarnation a link under the name of this one. */
  abortHandshakes(): void {
    for (const connection of this.pending.values())
      if (connection.inHandshake && this.forget(connection)) connection.socket.destroy();
  }

  /** Closes the listener and all pending connections. Resolves when every accepted connection has closed. */
  async close(): Promise<void> {
    this.linkContext = undefined;
    // A server that is still binding cannot be closed, and would start to listen afterwards (N6).
    await this.binding?.catch(() => undefined);
    for (const { socket } of this.pending.values()) socket.destroy();
    if (this.server.listening) await new Promise((resolve) => this.server.close(resolve));
  }

  private accepted(socket: Socket): void {
    this.own(socket);
    socket.on('error', () => socket.destroy());
    if (socket.remoteAddress === undefined) {
      socket.destroy();
      return;
    }
    this.makeRoom();
    const path = pathOf(socket);
    const timer = setTimeout(() => this.timedOut(path), this.options.handshakeTimeoutMs);
    const connection = { socket, path, remote: remoteOf(socket), timer, inHandshake: false, hasKey: false };
    this.pending.set(path, connection);
    socket.once('close', () => this.left(connection));
    if (this.linkContext) this.admit(socket, this.linkContext);
  }

  private admit(socket: Socket, linkContext: LinkContext): void {
    if (this.securer.server) this.securer.server.emit('connection', socket);
    else this.handshake(socket, linkContext);
  }

  private authenticated(socket: TLSSocket): void {
    const objection = this.securer.objection(socket);
    if (objection) {
      this.reject(objection, `${remoteOf(socket)} did not authenticate`);
      socket.destroy();
    } else if (this.linkContext) this.handshake(socket, this.linkContext);
    else socket.destroy();
  }

  private authenticationFailed(error: Error, socket: TLSSocket): void {
    const remote = remoteOf(socket);
    const reason = this.securer.shown(socket) ?? this.securer.fault(error);
    if (reason) {
      this.forget(this.pending.get(pathOf(socket)));
      const explanation =
        this.securer.obstacle ?? EXPLANATIONS[reason] ?? String(socket.authorizationError || error.message);
      this.reject(reason, `${remote} ${explanation}`);
    }
    socket.destroy();
  }

  private handshake(socket: Socket, { handshakeContext, makeLink }: LinkContext): void {
    const connection = this.pending.get(pathOf(socket));
    const link = makeLink(socket, connection?.socket);
    if (connection) connection.inHandshake = true;
    new Handshake(link, 'listener', handshakeContext, (outcome) => {
      // An evicted or timed-out connection was counted already.
      if (this.forget(connection)) this.handshakeEnded(outcome, link);
    });
  }

  private handshakeEnded(outcome: HandshakeOutcome, { remote, bytesIn }: Link): void {
    if (outcome.type === 'rejected') this.reject(outcome.reason, outcome.detail);
    else if (outcome.type === 'timedOut')
      this.reject('handshakeTimeout', `${remote} did not finish its handshake`);
    // A node ends its dials when it takes another name, or stops.
    else if (outcome.type === 'closed' && !outcome.isMet && bytesIn > 0)
      this.reject('handshakeInvalid', `${remote} closed the connection during its handshake`);
  }

  /** Ignores health checks and port scans, which connect and send nothing, and nodes that end their dials. */
  private left(connection: PendingConnection): void {
    if (connection.inHandshake || !this.forget(connection) || connection.socket.bytesRead === 0) return;
    if (connection.hasKey) return;
    // TLS reports a bad certificate only after this event.
    if (this.securer.kind === 'certificates') return;
    this.reject('tls', `${connection.remote} closed the connection during its TLS handshake`);
  }

  private makeRoom(): void {
    const max = this.options.handshakesPendingMax ?? HANDSHAKES_PENDING_MAX;
    if (this.pending.size < max) return;
    const [oldest] = this.pending.values();
    if (!oldest) return;
    this.reject(
      'handshakeTimeout',
      `evicted ${oldest.remote}: more than ${max} connections are in their handshake`,
    );
    this.forget(oldest);
    resetSocket(oldest.socket);
  }

  private timedOut(path: string): void {
    const connection = this.pending.get(path);
    if (!connection) return;
    const { remote } = connection;
    this.reject(
      'handshakeTimeout',
      `${remote} did not finish its handshake in ${this.options.handshakeTimeoutMs} ms`,
    );
    this.forget(connection);
    resetSocket(connection.socket);
  }

  /** Returns true if the connection was still pending. */
  private forget(connection: PendingConnection | undefined): boolean {
    if (!connection || this.pending.get(connection.path) !== connection) return false;
    clearTimeout(connection.timer);
    return this.pending.delete(connection.path);
  }

  private reject(reason: RejectReason, detail: string): void {
    this.linkContext?.rejected(reason, detail);
  }
}

const EXPLANATIONS: Partial<Record<RejectReason, string>> = {
  otherCluster: 'has a key of another cluster',
  unknownKey: 'has an unknown key: it has other secrets, or no secret and another user',
  plainText: 'does not speak TLS: it has no secret, or is not a cluster node',
};

function pathOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}

function remoteOf(socket: Socket): string {
  return socket.remoteAddress === undefined ? 'someone' : `${socket.remoteAddress}:${socket.remotePort ?? 0}`;
}

function bindFailure(host: string, port: number, { code, message }: NodeJS.ErrnoException): string {
  const where = `${host}:${port}`;
  if (code === 'EADDRINUSE')
    return `cannot listen on ${where}: the port is in use, perhaps by another worker of this application; choose another, or 0 for any`;
  if (code === 'EADDRNOTAVAIL') return `cannot listen on ${where}: this machine does not have that address`;
  if (code === 'EACCES' && process.platform === 'win32')
    return `cannot listen on ${where}: Windows or another program has reserved the port; choose another, or 0 for any`;
  if (code === 'EACCES') return `cannot listen on ${where}: not permitted; ports below 1024 need privileges`;
  return `cannot listen on ${where}: ${message}`;
}
