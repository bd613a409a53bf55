/**
 * Turns an authenticated connection into a link with a peer, or closes it (W6). Both sides send a hello; then
 * one side offers the connection and the other decides (see link-table.ts). Bounded in bytes and in time
 * (W5). A rejected peer is sent the reason.
 */
import type { NodeInfo } from '@nest-cluster/protocol';
import type { RejectReason } from '../../backend/transport.js';
import { decodeHandshake, encodeHandshake, type RejectionReason, type Hello } from './hello.js';
import type { Versions } from '../../codecs/versions.js';
import type { Link, LinkFault } from './link.js';
import { OFFER_TIMEOUT_MS } from '../../codecs/limits.js';
import type { LinkTable } from './link-table.js';

export interface HandshakeContext {
  readonly self: NodeInfo;
  readonly cluster: string;
  /** Settings that all nodes must share, as `setting:value`. */
  readonly features: readonly string[];
  readonly versions: Versions;
  readonly table: LinkTable;
  /** Timeout for each step of the other side, in milliseconds. */
  readonly timeoutMs: number;
}

export type HandshakeOutcome =
  /** The connection became the link with this peer, or was redundant. */
  | { readonly type: 'linked'; readonly peer: NodeInfo }
  /** The other side is this node. */
  | { readonly type: 'self' }
  | { readonly type: 'rejected'; readonly reason: RejectReason; readonly detail: string }
  | { readonly type: 'timedOut' }
  /** The other side closed the connection, before or after its hello. */
  | { readonly type: 'closed'; readonly error: Error | undefined; readonly isMet: boolean };

export class Handshake {
  private peer: NodeInfo | undefined;
  private isOffered = false;
  private endOffer: (() => void) | undefined;
  private timer: NodeJS.Timeout | undefined;
  private isSettled = false;

  /** @param settled called once with the outcome; the link is closed unless the table keeps it */
  constructor(
    private readonly link: Link,
    private readonly role: 'dialler' | 'listener',
    private readonly context: HandshakeContext,
    private readonly settled: (outcome: HandshakeOutcome) => void,
  ) {
    link.serve({
      frame: (frame) => this.receive(frame),
      closed: (fault, error) => this.onClosed(fault, error),
    });
    this.wait();
    if (role === 'dialler') this.greet();
  }

  /** True when this side decides which connection becomes the link. */
  private get isDecider(): boolean {
    return this.peer !== undefined && this.context.self.incarnation < this.peer.incarnation;
  }

  private receive(bytes: Buffer): void {
    if (this.isSettled) return;
    const frame = decodeHandshake(bytes, this.context.versions);
    if (frame?.type === 'hello' && !this.peer) return this.meet(frame);
    if (frame?.type === 'foreignHello' && !this.peer) return this.meetForeign(frame.versions);
    if (frame?.type === 'rejected') return this.rejected(frame.reason, frame.detail);
    if (frame?.type === 'ready' && this.peer && this.isDecider) return this.decide(this.peer, frame.link);
    if (frame?.type === 'keep' && this.peer && this.isOffered) return this.keep(this.peer, frame.link);
    if (frame?.type === 'drop' && this.peer && this.isOffered)
      return this.finish({ type: 'linked', peer: this.peer });
    this.refuse('handshakeInvalid', 'the bytes are not the handshake of a cluster node');
  }

  private greet(): void {
    const { self: node, cluster, features, versions } = this.context;
    this.link.send(encodeHandshake({ type: 'hello', versions, cluster, features, node }));
  }

  private meet({ node, cluster, features, versions }: Hello): void {
    const { context } = this;
    if (node.incarnation === context.self.incarnation) {
      this.link.send(encodeHandshake({ type: 'rejected', reason: 'self', detail: 'this is the same node' }));
      return this.finish({ type: 'self' });
    }
    if (cluster !== context.cluster)
      return this.refuse('otherCluster', `${node.name} is of cluster ${cluster}, not of ${context.cluster}`);
    const difference = differenceOf(node.name, features, context.features);
    if (difference !== undefined) return this.refuse('otherSettings', difference);
    if (context.table.isFullFor(node.incarnation))
      return this.refuse('tooManyLinks', `too many links; rejected ${node.name}`);

    this.peer = { ...node, protocol: versions.max };
    if (this.role === 'listener') this.greet();
    if (!this.isDecider) this.endOffer = context.table.offer(node.incarnation, () => this.offer(node));
    this.wait();
  }

  private meetForeign(theirs: Versions): void {
    const ours = this.context.versions;
    this.refuse(
      'otherVersion',
      `the peer speaks protocol versions ${theirs.min} to ${theirs.max}, this node ${ours.min} to ${ours.max}`,
    );
  }

  private offer(peer: NodeInfo): void {
    this.isOffered = true;
    this.link.send(encodeHandshake({ type: 'ready', link: this.context.table.numberWith(peer.incarnation) }));
    this.wait(this.context.table.wasLinked(peer.incarnation) ? OFFER_TIMEOUT_MS : Infinity);
  }

  private decide(peer: NodeInfo, theirs: number): void {
    const { table } = this.context;
    const ours = table.numberWith(peer.incarnation);
    if (ours !== 0 && ours === theirs) {
      this.link.send(encodeHandshake({ type: 'drop' }));
      return this.finish({ type: 'linked', peer });
    }
    const link = table.nextNumber();
    this.link.send(encodeHandshake({ type: 'keep', link }));
    this.keep(peer, link);
  }

  private keep(peer: NodeInfo, number: number): void {
    this.settle({ type: 'linked', peer }, () => this.context.table.keep(peer, number, this.link));
  }

  private refuse(reason: RejectReason & RejectionReason, detail: string): void {
    this.link.send(encodeHandshake({ type: 'rejected', reason, detail }));
    this.finish({ type: 'rejected', reason, detail: `${this.link.remote}: ${detail}` });
  }

  private rejected(reason: RejectionReason, detail: string): void {
    if (reason === 'self') this.finish({ type: 'self' });
    else
      this.finish({
        type: 'rejected',
        reason,
        detail: `${this.link.remote} rejected this node: ${detail}`,
      });
  }

  private onClosed(fault: LinkFault | undefined, error: Error | undefined): void {
    if (fault) this.settle({ type: 'rejected', ...fault });
    else this.settle({ type: 'closed', error, isMet: this.peer !== undefined });
  }

  private wait(longestMs = Infinity): void {
    clearTimeout(this.timer);
    this.timer = setTimeout(
      () => {
        this.settle({ type: 'timedOut' });
        this.link.destroy();
      },
      Math.min(this.context.timeoutMs, longestMs),
    );
  }

  /** Ends this connection and flushes its last frames. */
  private finish(outcome: HandshakeOutcome): void {
    this.settle(outcome);
    this.link.end();
  }

  private settle(outcome: HandshakeOutcome, keep?: () => void): void {
    if (this.isSettled) return;
    this.isSettled = true;
    clearTimeout(this.timer);
    this.settled(outcome);
    keep?.();
    // Release the offer only now: the next offered connection must already see this link.
    this.endOffer?.();
  }
}

/** A setting for which both have different values, for the log. */
function differenceOf(name: string, theirs: readonly string[], ours: readonly string[]): string | undefined {
  for (const feature of ours) {
    const setting = feature.slice(0, feature.indexOf(':') + 1);
    const other = theirs.find((each) => each.startsWith(setting));
    if (other !== undefined && other !== feature) return `${name} has ${other}, and this node ${feature}`;
  }
  return undefined;
}
