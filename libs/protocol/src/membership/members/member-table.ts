/**
 * All known nodes: live ones, indexed by slot, name and address, and those that are down, as long as they are
 * remembered. The number is limited (W5). At most one incarnation per name is up (M1).
 */
import { invariant } from '../../error.js';
import type { Member } from '../../event.js';
import type { Claim } from '../../message.js';
import { isUp, type Address, type Incarnation, type NodeInfo, type NodeName } from '../../node.js';
import type { Random } from '../../random.js';
import { CLAIMS_PER_PUSH_PULL, DOWN_CLAIMS_PER_PUSH_PULL } from '../limits.js';
import { memberOf, statusOf, type MemberRecord } from './member-record.js';
import { fingerprint, share } from '../dissemination/view-digest.js';

export class MemberTable {
  readonly self: MemberRecord;
  /** Live members except this node, in random order. */
  readonly others: MemberRecord[] = [];
  /** Number of suspect members. */
  suspects = 0;
  /** Digest of the live members, including this node. */
  digest = 0;
  private readonly records = new Map<Incarnation, MemberRecord>();
  private readonly ordered: MemberRecord[] = [];
  private readonly holders = new Map<NodeName, MemberRecord>();
  private readonly addresses = new Map<Address, MemberRecord>();
  /** Members that are down, in the order in which they went down. */
  private readonly down = new Map<Incarnation, MemberRecord>();
  private view: readonly Member[] | null = null;
  /** Members with visible changes since the last `takeChanges`. */
  private readonly changed = new Set<MemberRecord>();

  constructor(
    self: Claim,
    private readonly membersMax: number,
    private readonly random: Random,
  ) {
    this.self = this.add(self);
    this.self.seen = true;
  }

  get(incarnation: Incarnation): MemberRecord | undefined {
    return this.records.get(incarnation);
  }

  /** The live member with this name. */
  holder(name: NodeName): MemberRecord | undefined {
    return this.holders.get(name);
  }

  /** The member that last came up at this address. */
  at(address: Address): MemberRecord | undefined {
    return this.addresses.get(address);
  }

  /** True if another live member has a link at this member's address, so this one cannot be there. */
  isDisplaced(record: MemberRecord): boolean {
    const other = this.addresses.get(record.node.address);
    return other !== undefined && other !== record && other.linked && isUp(other);
  }

  /** Number of live members, including this node. */
  size(): number {
    return this.others.length + 1;
  }

  /** Makes room for another member by forgetting the one that went down first; false if all are up. */
  hasRoom(): boolean {
    if (this.records.size < this.membersMax) return true;
    for (const record of this.down.values()) {
      if (record.linked) continue;
      this.remove(record);
      return true;
    }
    return false;
  }

  add(claim: Claim): MemberRecord {
    const node = claim.node;
    const record: MemberRecord = {
      node,
      claim: { kind: 'down', node, version: -1 },
      status: 'down',
      degraded: false,
      linked: false,
      wasTried: false,
      seen: false,
      upSince: 0,
      failedHere: false,
      receivedAt: -Infinity,
      redialAt: -Infinity,
      freshAt: -Infinity,
      differsSince: 0,
      pushPullAt: -Infinity,
      slot: -1,
      print: fingerprint(node.incarnation),
      forget: null,
      member: null,
    };
    this.records.set(node.incarnation, record);
    this.ordered.splice(this.placeOf(node), 0, record);
    this.down.set(node.incarnation, record);
    this.setClaim(record, claim);
    return record;
  }

  /** Sets the current claim. */
  setClaim(record: MemberRecord, claim: Claim): void {
    const wasUp = isUp(record);
    if (wasUp) this.count(record, -1);
    record.claim = claim;
    record.status = statusOf(claim);
    if (claim.kind === 'alive') record.degraded = claim.degraded;
    const isNowUp = isUp(record);
    if (isNowUp) this.count(record, 1);
    if (isNowUp && !wasUp) this.cameUp(record);
    if (wasUp && !isNowUp) this.wentDown(record);
    this.markChanged(record);
  }

  /** Updates the node info from the node's own claim. */
  setInfo(record: MemberRecord, node: NodeInfo): void {
    if (this.addresses.get(record.node.address) === record) {
      this.addresses.delete(record.node.address);
      this.addresses.set(node.address, record);
    }
    record.node = node;
    record.claim = { ...record.claim, node };
    this.markChanged(record);
  }

  /** Marks a change that is visible to the application. */
  markChanged(record: MemberRecord): void {
    record.member = null;
    this.view = null;
    this.changed.add(record);
  }

  remove(record: MemberRecord): void {
    const { incarnation, address } = record.node;
    this.records.delete(incarnation);
    this.ordered.splice(this.ordered.indexOf(record), 1);
    this.down.delete(incarnation);
    if (this.addresses.get(address) === record) this.addresses.delete(address);
    this.view = null;
  }

  /** Sorted by name. Returns the same array until something changes. */
  members(): readonly Member[] {
    this.view ??= this.ordered.map(memberOf);
    return this.view;
  }

  /** Members with changes since the last call, sorted by name. */
  takeChanges(): Member[] {
    if (this.changed.size === 0) return [];
    const changed = Array.from(this.changed, memberOf);
    this.changed.clear();
    return changed.length > 1 ? changed.sort(byName) : changed;
  }

  /** All nodes with a link, up or not. */
  linked(): MemberRecord[] {
    return this.ordered.filter((record) => record.linked);
  }

  /** All current claims, for a push/pull. */
  claims(): Claim[] {
    const claims = [this.self.claim, ...this.others.map((record) => record.claim)];
    const down = [...this.down.values()].slice(-DOWN_CLAIMS_PER_PUSH_PULL);
    return [...claims, ...down.map((record) => record.claim)].slice(0, CLAIMS_PER_PUSH_PULL);
  }

  private count(record: MemberRecord, sign: 1 | -1): void {
    this.digest = (this.digest + sign * share(record.print, record.claim.version, record.degraded)) >>> 0;
    if (record.claim.kind === 'suspect') this.suspects += sign;
  }

  private cameUp(record: MemberRecord): void {
    const { name, address, incarnation } = record.node;
    invariant(!this.holders.has(name), `one incarnation at a time is up under the name ${name}`);
    this.holders.set(name, record);
    this.addresses.set(address, record);
    this.down.delete(incarnation);
    if (this.self === undefined) return;
    this.others.push(record);
    record.slot = this.others.length - 1;
    this.swap(record.slot, Math.floor(this.random() * this.others.length));
  }

  private wentDown(record: MemberRecord): void {
    const { name, incarnation } = record.node;
    this.holders.delete(name);
    this.down.set(incarnation, record);
    if (record.slot < 0) return;
    this.swap(record.slot, this.others.length - 1);
    this.others.pop();
    record.slot = -1;
  }

  /** Swaps two members. Their index determines the order of probes. */
  swap(first: number, second: number): void {
    const one = this.others[first];
    const two = this.others[second];
    if (!one || !two) return;
    this.others[first] = two;
    this.others[second] = one;
    one.slot = second;
    two.slot = first;
  }

  private placeOf(node: NodeInfo): number {
    let low = 0;
    let high = this.ordered.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      const other = this.ordered[middle];
      if (other && byName(other, { node }) < 0) {
        low = middle + 1;
      } else high = middle;
    }
    return low;
  }
}

/** Incarnations with the same name are sorted by start. */
function byName(
  { node: one }: { readonly node: NodeInfo },
  { node: other }: { readonly node: NodeInfo },
): number {
  if (one.name !== other.name) return one.name < other.name ? -1 : 1;
  return one.startedAt - other.startedAt;
}
