/**
 * Addresses that lead to a node under another address than the one it advertises: a DNS name, a second
 * interface, this node itself. Discovery keeps finding them (D2). While there is a link with that node,
 * dialling them is pointless. Entries expire, because a name may come to resolve to another node.
 */
import type { Address, Incarnation, NodeInfo } from '@nest-cluster/protocol';
import { monotonicMs } from '../../support/clock.js';
import { ALIASES_MAX } from '../../codecs/limits.js';

/** Lifetime of an entry, in milliseconds. */
const BELIEVED_MS = 300_000;

export class Aliases {
  /** Oldest first. */
  private readonly known = new Map<Address, { readonly leadsTo: Incarnation; readonly until: number }>();

  learn(address: Address, { incarnation, address: told }: NodeInfo, isSelf: boolean): void {
    this.known.delete(address);
    // Never skip a dial to an advertised address: it checks whether that node is up.
    if (address === told && !isSelf) return;
    this.known.set(address, { leadsTo: incarnation, until: monotonicMs() + BELIEVED_MS });
    const [oldest] = this.known.keys();
    if (this.known.size > ALIASES_MAX && oldest !== undefined) this.known.delete(oldest);
  }

  /** The node that answered there recently. */
  leadsTo(address: Address): Incarnation | undefined {
    const alias = this.known.get(address);
    return alias && monotonicMs() < alias.until ? alias.leadsTo : undefined;
  }

  clear(): void {
    this.known.clear();
  }
}
