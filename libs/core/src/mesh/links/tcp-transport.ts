/**
 * Links over TCP. Combines the server (link-server.ts), the dials (dial.ts) and the link table
 * (link-table.ts), and closes everything that they opened.
 */
import type { Socket } from 'node:net';
import type { Address, Incarnation, NodeInfo } from '@nest-cluster/protocol';
import { ClusterError } from '@nest-cluster/protocol';
import { parseContactPoint } from '../../support/contact-point.js';
import type {
  CloseMode,
  DialFailure,
  Transport,
  TransportCounters,
  TransportListener,
  LinkSecurity,
} from '../../backend/transport.js';
import { Aliases } from '../codecs/aliases.js';
import { Dial } from './dial.js';
import { LinkServer } from './link-server.js';
import { VERSIONS, type Versions } from '../../codecs/versions.js';
import { BACKLOG_BYTES_MAX, DIALS_MAX, FRAME_BYTES_MAX, HANDSHAKE_TIMEOUT_MS } from '../../codecs/limits.js';
import { Link, type ByteTotals, type LinkOptions } from './link.js';
import { LinkTable } from './link-table.js';
import { createSecurer, type Securer } from './security.js';
import type { LinkContext } from './link-context.js';

/** Settings of the links of one node. */
export interface TcpTransportOptions {
  /** Name of the cluster. Nodes of other clusters are rejected (W6). */
  readonly cluster: string;
  /** Settings that all nodes must share, each as `setting:value`. Nodes with other values are rejected. Default none. */
  readonly features?: readonly string[];
  /** Address to bind, without brackets. */
  readonly host: string;
  /** Port to bind; 0 for any free port. */
  readonly port: number;
  /** How links are authenticated and encrypted. */
  readonly security: LinkSecurity;
  /** Timeout for connecting, in milliseconds. A slower first handshake is reported as unreachable, but goes on. Default 2,000. */
  readonly connectTimeoutMs?: number;
  /** Timeout for a handshake, in milliseconds. Default 10,000. */
  readonly handshakeTimeoutMs?: number;
  /** Maximum number of accepted connections in their handshake. One more evicts the oldest. Default 256. */
  readonly handshakesPendingMax?: number;
  /** Longest frame to send or accept, in bytes. Default 4 MiB. */
  readonly frameBytesMax?: number;
  /** Maximum backlog for a slow peer, in bytes. Beyond it the link is closed. Default 16 MiB. */
  readonly backlogBytesMax?: number;
  /** Maximum number of linked peers. Default 4,096. */
  readonly linksMax?: number;
  /** Protocol versions of this node, for tests of mixed clusters. */
  readonly versions?: Versions;
}

const CONNECT_TIMEOUT_MS = 2_000;

/** Creates a transport over TCP, with TLS if there is a secret or a certificate. */
export function createTcpTransport(options: TcpTransportOptions): Transport {
  return new TcpTransport(options);
}

class TcpTransport implements Transport {
  private readonly securer: Securer;
  private readonly server: LinkServer;
  private readonly table: LinkTable;
  private readonly totals: ByteTotals = { bytesIn: 0, bytesOut: 0 };
  private readonly dials = new Map<Address, Dial>();
  private readonly aliases = new Aliases();
  /** All open sockets, in any state. */
  private readonly sockets = new Set<Socket>();
  private readonly timeoutMs: number;
  private readonly linkOptions: LinkOptions;
  private listener: TransportListener | undefined;
  private linkContext: LinkContext | undefined;
  private closing: Promise<void> | undefined;

  constructor(private readonly options: TcpTransportOptions) {
    this.timeoutMs = options.handshakeTimeoutMs ?? HANDSHAKE_TIMEOUT_MS;
    this.linkOptions = {
      frameBytesMax: options.frameBytesMax ?? FRAME_BYTES_MAX,
      backlogBytesMax: options.backlogBytesMax ?? BACKLOG_BYTES_MAX,
    };
    this.securer = createSecurer(options.security, options.cluster);
    this.server = new LinkServer({ ...options, handshakeTimeoutMs: this.timeoutMs }, this.securer, (socket) =>
      this.own(socket),
    );
    this.table = new LinkTable(
      {
        opened: (peer) => this.listener?.opened(peer),
        closed: (incarnation) => this.listener?.closed(incarnation),
        frame: (from, frame) => this.listener?.frame(from, frame),
        drained: (incarnation) => this.listener?.drained?.(incarnation),
        rejected: (reason, detail) => this.listener?.rejected(reason, detail),
      },
      options.linksMax,
    );
  }

  async listen(): Promise<{ readonly port: number }> {
    return { port: await this.server.listen() };
  }

  start(self: NodeInfo, listener: TransportListener): void {
    if (this.closing) throw new ClusterError('CLUSTER_STOPPED', 'the transport is closed');
    this.dropAll();
    this.listener = listener;
    const own = { min: VERSIONS.min, max: self.protocol ?? VERSIONS.min };
    const { cluster, features = [], versions = own } = this.options;
    this.linkContext = {
      handshakeContext: {
        self,
        cluster,
        features,
        versions,
        table: this.table,
        timeoutMs: this.timeoutMs,
      },
      makeLink: (socket, tcp) => new Link(socket, this.linkOptions, this.totals, tcp),
      own: (socket) => this.own(socket),
      rejected: (reason, detail) => this.listener?.rejected(reason, detail),
    };
    this.server.open(this.linkContext);
  }

  updateSelf(self: NodeInfo): void {
    if (!this.linkContext) return;
    this.linkContext = {
      ...this.linkContext,
      handshakeContext: { ...this.linkContext.handshakeContext, self },
    };
    this.server.open(this.linkContext);
  }

  dial(address: Address): void {
    if (!this.linkContext) return;
    const running = this.dials.get(address);
    if (running) return running.expectResult();
    const { self } = this.linkContext.handshakeContext;
    const known = this.aliases.leadsTo(address);
    if (known === self.incarnation) return this.failSoon(address, 'self');
    if (known && this.table.numberWith(known) !== 0) return this.listener?.reached?.(address, known);
    const target = parseContactPoint(address);
    if (!target || this.dials.size >= DIALS_MAX) return this.failSoon(address, 'unreachable');
    const timeoutMs = this.options.connectTimeoutMs ?? CONNECT_TIMEOUT_MS;
    const context = {
      securer: this.securer,
      linkContext: this.linkContext,
      timeoutMs,
      handshakeMs: Math.min(this.timeoutMs, this.table.wasLinked(address) ? timeoutMs : Infinity),
    };
    const dial = new Dial(
      target,
      context,
      (result, met) => {
        this.dials.delete(address);
        if (result === 'self') this.aliases.learn(address, self, true);
        else if (met) this.aliases.learn(address, met, false);
        if (result !== 'linked') this.listener?.dialFailed(address, result);
        else if (met) this.listener?.reached?.(address, met.incarnation);
      },
      () => this.listener?.dialFailed(address, 'unreachable'),
    );
    this.dials.set(address, dial);
  }

  send(to: Incarnation, frame: Uint8Array): void {
    const { frameBytesMax } = this.linkOptions;
    if (frame.length > frameBytesMax)
      throw new ClusterError(
        'CLUSTER_INVARIANT_BROKEN',
        `a frame of ${frame.length} bytes, the limit is ${frameBytesMax}`,
      );
    this.table.get(to)?.send(frame);
  }

  closeLink(incarnation: Incarnation, mode: CloseMode = 'flush'): void {
    const link = this.table.get(incarnation);
    if (mode === 'abort') link?.abort();
    else link?.end();
  }

  markSuspect(incarnation: Incarnation): void {
    this.table.markSuspect(incarnation);
  }

  backlog(incarnation: Incarnation): number {
    return this.table.get(incarnation)?.backlog ?? 0;
  }

  counters(): TransportCounters {
    const links = [...this.table.links()].map(([incarnation, { bytesIn, bytesOut }]) => ({
      incarnation,
      bytesIn,
      bytesOut,
    }));
    return { ...this.totals, links };
  }

  close(): Promise<void> {
    this.closing ??= this.closeAll();
    return this.closing;
  }

  private async closeAll(): Promise<void> {
    this.dropAll();
    const closed = [...this.sockets].map((socket) => new Promise((resolve) => socket.once('close', resolve)));
    await Promise.all([this.server.close(), ...closed]);
  }

  /** Flushes and closes all links and aborts everything else, without reports. */
  private dropAll(): void {
    this.listener = undefined;
    this.linkContext = undefined;
    for (const dial of this.dials.values()) dial.abandon();
    this.dials.clear();
    this.server.abortHandshakes();
    this.aliases.clear();
    this.table.closeAll();
  }

  private failSoon(address: Address, failure: DialFailure): void {
    setImmediate(() => this.listener?.dialFailed(address, failure));
  }

  private own(socket: Socket): void {
    this.sockets.add(socket);
    socket.once('close', () => this.sockets.delete(socket));
  }
}
