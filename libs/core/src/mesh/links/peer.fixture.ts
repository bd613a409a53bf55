/**
 * A node that consists of a transport only, for tests. Records its callbacks and lets a test wait for them.
 */
import { randomBytes } from 'node:crypto';
import type { Address, Incarnation, NodeInfo, NodeName } from '@nest-cluster/protocol';
import type { DialFailure, RejectReason, Transport, TransportListener } from '../../backend/transport.js';
import { createTcpTransport, type TcpTransportOptions } from './tcp-transport.js';
import { until } from '../../support/until.fixture.js';

/** Resolves once the condition holds. */
export type PeerOptions = Partial<TcpTransportOptions> & {
  readonly name?: string;
  readonly incarnation?: string;
};

export class TestPeer implements TransportListener {
  /** `up` and `down` with the names of peers, in order. */
  readonly log: string[] = [];
  readonly frames: string[] = [];
  readonly rejections: { readonly reason: RejectReason; readonly detail: string }[] = [];
  readonly failures: { readonly address: Address; readonly failure: DialFailure }[] = [];
  readonly linked = new Map<Incarnation, NodeInfo>();
  drains = 0;
  onFrame: ((from: Incarnation, frame: Uint8Array) => void) | undefined;
  onOpened: ((peer: NodeInfo) => void) | undefined;

  private constructor(
    readonly transport: Transport,
    readonly self: NodeInfo,
  ) {}

  static async listen({ name = 'node', incarnation, ...options }: PeerOptions = {}): Promise<TestPeer> {
    const transport = createTcpTransport({
      cluster: 'shop',
      host: '127.0.0.1',
      port: 0,
      security: { kind: 'plain' },
      ...options,
    });
    const { port } = await transport.listen();
    return new TestPeer(transport, {
      name: name as NodeName,
      incarnation: (incarnation?.repeat(32) ?? randomBytes(16).toString('hex')) as Incarnation,
      address: `127.0.0.1:${port}` as Address,
      dataPort: 0,
      startedAt: 1,
      priority: 0,
    });
  }

  start(): void {
    this.transport.start(this.self, this);
  }

  get address(): Address {
    return this.self.address;
  }

  get port(): number {
    return Number(this.address.split(':')[1]);
  }

  get reasons(): RejectReason[] {
    return this.rejections.map(({ reason }) => reason);
  }

  get dialFailures(): DialFailure[] {
    return this.failures.map(({ failure }) => failure);
  }

  dial(other: TestPeer): void {
    this.transport.dial(other.address);
  }

  isLinkedWith(other: TestPeer): boolean {
    return this.linked.has(other.self.incarnation);
  }

  say(to: TestPeer, text: string): void {
    this.transport.send(to.self.incarnation, Buffer.from(text));
  }

  opened(peer: NodeInfo): void {
    if (this.linked.has(peer.incarnation)) throw new Error(`${peer.name} was opened twice`);
    this.linked.set(peer.incarnation, peer);
    this.log.push(`up ${peer.name}`);
    this.onOpened?.(peer);
  }

  closed(incarnation: Incarnation): void {
    const peer = this.linked.get(incarnation);
    if (!peer) throw new Error(`${incarnation} was closed without being open`);
    this.linked.delete(incarnation);
    this.log.push(`down ${peer.name}`);
  }

  dialFailed(address: Address, failure: DialFailure): void {
    this.failures.push({ address, failure });
  }

  frame(from: Incarnation, frame: Uint8Array): void {
    if (!this.linked.has(from)) throw new Error(`received a frame from ${from}, which is not linked`);
    this.frames.push(Buffer.from(frame).toString());
    this.onFrame?.(from, frame);
  }

  drained(): void {
    this.drains++;
  }

  rejected(reason: RejectReason, detail: string): void {
    this.rejections.push({ reason, detail });
  }
}

/** Closes all peers that a test has started. */
export class TestPeers {
  private readonly started: TestPeer[] = [];

  async start(options?: PeerOptions): Promise<TestPeer> {
    const peer = await this.listen(options);
    peer.start();
    return peer;
  }

  /** Creates a peer that listens but is not started. */
  async listen(options?: PeerOptions): Promise<TestPeer> {
    const peer = await TestPeer.listen(options);
    this.started.push(peer);
    return peer;
  }

  async close(): Promise<void> {
    await Promise.all(this.started.splice(0).map(({ transport }) => transport.close()));
  }
}

/** Dials, and resolves when both sides are linked. */
export async function link(dialler: TestPeer, other: TestPeer): Promise<void> {
  dialler.dial(other);
  await linked(dialler, other);
}

export async function linked(one: TestPeer, other: TestPeer): Promise<void> {
  await until(
    () => one.isLinkedWith(other) && other.isLinkedWith(one),
    `${one.self.name} and ${other.self.name} are linked`,
  );
}
