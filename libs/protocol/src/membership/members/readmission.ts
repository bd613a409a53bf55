/**
 * State of a node whose name belongs to an older process that is still running. It is not a member, and
 * retries with back-off (T1). It is a member again when a peer treats it as one.
 */
import { growingDelay } from '../../growing-delay.js';
import { isPlausible } from '../../instant.js';
import type { NodeInput } from '../../machine.js';
import type { Claim, Message } from '../../message.js';
import type { Address, Incarnation, NodeInfo } from '../../node.js';
import { sample } from '../../random.js';
import type { MembershipContext } from '../context.js';
import { CONTACTS_MAX } from '../limits.js';
import { alive } from './member-record.js';

/** Number of addresses that one attempt dials. */
const DIALS = 8;

export class Readmission {
  /** Open links whose peers have neither accepted nor rejected this node. */
  readonly links = new Map<Incarnation, NodeInfo>();
  private readonly addresses: Set<Address>;
  /** This node has reached a member since the last attempt, so there is a cluster. */
  private hasReachedMember = true;
  private nextAt = 0;
  /**
   * Rejects all incoming links until the first attempt: their peers may not know yet that this node's name is
   * taken.
   */
  private isOpen = false;

  constructor(
    private readonly context: Pick<MembershipContext, 'options' | 'random' | 'step'>,
    public self: NodeInfo,
    public version: number,
    private holder: Address,
    /** Number of earlier conflicts without a longer membership in between. */
    public attempts: number,
    places: readonly Address[],
  ) {
    this.addresses = new Set(places.slice(0, CONTACTS_MAX));
    this.wait();
  }

  nextDeadline(): number {
    return this.nextAt;
  }

  /** Returns true if this input shows that the name is free. */
  handle(input: NodeInput): boolean {
    if (this.take(input)) return true;
    if (this.context.step.mono < this.nextAt) return false;
    // Without a cluster, no other node could accept this one.
    if (!this.hasReachedMember) return true;
    this.attempt();
    return false;
  }

  private take(input: NodeInput): boolean {
    switch (input.type) {
      case 'contacts':
        for (const address of input.addresses) this.remember(address);
        return false;
      case 'linkOpened':
        this.linked(input.peer);
        return false;
      case 'linkClosed':
        this.links.delete(input.incarnation);
        return false;
      case 'message':
        return this.links.has(input.from) && this.receive(input.from, input.message);
      default:
        return false;
    }
  }

  private linked(peer: NodeInfo): void {
    this.remember(peer.address);
    if (this.isOpen && this.links.size < this.context.options.membersMax)
      this.links.set(peer.incarnation, peer);
    else this.reject(peer);
  }

  /** A node that dials this one still considers it a member, so it is corrected. */
  private reject({ incarnation }: NodeInfo): void {
    const { step } = this.context;
    const claims: Claim[] = [{ kind: 'down', node: this.self, version: this.version }];
    step.sendTo(incarnation, { type: 'gossip', claims });
    step.closeLink(incarnation);
  }

  private receive(from: Incarnation, message: Message): boolean {
    const { step } = this.context;
    if (isRejected(from, message)) return false;
    this.hasReachedMember = true;
    if (message.type === 'nameTaken') {
      this.holder = message.holder.address;
      this.links.delete(from);
      step.closeLink(from);
      return false;
    }
    if (!('claims' in message)) return false;
    const about = message.claims.find((claim) => claim.node.incarnation === this.self.incarnation);
    if ((about?.kind === 'down' || about?.kind === 'left') && isPlausible(about.version, step.wall)) {
      this.version = Math.max(this.version, about.version + 1);
      step.sendTo(from, { type: 'gossip', claims: [alive(this.self, this.version, false)] });
      return false;
    }
    // Members only probe other members, and only members are claimed to be alive.
    return message.type === 'probe' || about?.kind === 'alive';
  }

  private remember(address: Address): void {
    if (this.addresses.size < CONTACTS_MAX && address !== this.self.address) this.addresses.add(address);
  }

  private attempt(): void {
    const { step, random } = this.context;
    this.isOpen = true;
    this.hasReachedMember = false;
    // Reconnects to peers that neither accepted nor rejected this node.
    for (const incarnation of this.links.keys()) step.closeLink(incarnation);
    this.links.clear();
    const places = sample([...this.addresses], DIALS, random);
    for (const address of new Set([this.holder, ...places])) step.dial(address);
    this.wait();
  }

  private wait(): void {
    const { step, random, options } = this.context;
    const longest = growingDelay(options.redialMinMs, this.attempts++, options.redialMaxMs);
    this.nextAt = step.mono + longest * (0.75 + random() * 0.25);
  }
}

/** The peer reports that its own name is taken. */
function isRejected(from: Incarnation, message: Message): boolean {
  if (message.type !== 'gossip') return false;
  return message.claims.some((claim) => claim.kind === 'down' && claim.node.incarnation === from);
}
