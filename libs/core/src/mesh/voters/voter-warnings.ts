/** Says why a cluster is not founded (V4), and how to end a lost majority (V8). */
import { directoryOf, isUp, type Member } from '@nest-cluster/protocol';
import type { ClusterView } from '../../backend/control-plane.js';
import type { Cancel, Runtime } from '../../support/runtime.js';
import type { ClusterWarnings, WarningCode } from '../../node/warnings/warnings.js';

/** Both conditions are usual for a moment, while nodes start or fail one after the other, in milliseconds. */
const USUAL_MS = 2_000;
const ADDRESSES_MAX = 8;
const LEASE_SHOWS_CLUSTER =
  'this node starts no empty store, because the lease names nodes that it does not reach. Check that discovery lists them, and that ' +
  'the network allows both ports. If they have ended, this node continues by itself after a few leases';

export class VoterWarnings {
  private readonly current = new Map<WarningCode, { readonly message: string; readonly cancel: Cancel }>();

  constructor(
    private readonly warnings: ClusterWarnings,
    private readonly runtime: Runtime,
  ) {}

  /** `nodesMin`: the number of nodes that a founding needs. `isReady`: this node has joined a cluster. `awaitsLease`: see `Evidence`. */
  review(view: ClusterView | undefined, nodesMin: number, isReady: boolean, awaitsLease: boolean): void {
    const { awaited, rejecting = [], missing = [] } = view?.voting ?? {};
    const hasDisk = view !== undefined && directoryOf(view.self.incarnation) !== undefined;
    const wait = awaited
      ? waitsFor(awaited, nodesMin, hasDisk)
      : awaitsLease && view?.voting
        ? LEASE_SHOWS_CLUSTER
        : undefined;
    // The founding gate explains a rejection.
    this.set('CLUSTER_FOUNDING_WAITS', isReady || rejecting.length > 0 ? undefined : wait);
    this.set(
      'CLUSTER_MAJORITY_LOST',
      missing.length > 0 ? remedyFor([...new Set(missing)].sort(), view?.members ?? []) : undefined,
    );
  }

  private set(code: WarningCode, message: string | undefined): void {
    const { current, warnings, runtime } = this;
    if (current.get(code)?.message === message) return;
    current.get(code)?.cancel();
    current.delete(code);
    warnings.clear(code);
    if (message !== undefined)
      current.set(code, {
        message,
        cancel: runtime.background(USUAL_MS, () => warnings.raise(code, message)),
      });
  }
}

function waitsFor(silent: readonly string[], nodesMin: number, hasDisk: boolean): string {
  const start = 'this node forms no new cluster yet, because one may be running: it waits';
  const advice = hasDisk
    ? '. If the cluster has run before, start its nodes on their old data directories instead of empty ones'
    : '';
  if (silent.length === 0)
    return `${start} until discovery has answered${nodesMin > 1 ? ` and ${nodesMin} nodes are up${advice}` : ''}`;
  return `${start} up to 30 s for a response from ${listAddresses(silent)}`;
}

export function listAddresses(addresses: readonly string[]): string {
  const more = addresses.length > ADDRESSES_MAX ? ' and more' : '';
  return addresses.toSorted().slice(0, ADDRESSES_MAX).join(', ') + more;
}

function remedyFor(ended: readonly string[], members: readonly Member[]): string {
  const haveRestarted = members.some((member) => isUp(member) && ended.includes(member.node.name));
  const hasDisks = members.some(({ node }) => directoryOf(node.incarnation) !== undefined);
  const condition = hasDisks
    ? 'Start nodes on their directories. If those are lost, and their processes have ended'
    : haveRestarted
      ? 'They have restarted, but discovery fails or lists an address that does not respond. If no further node runs'
      : 'If their processes have ended, and are not only cut off';
  return (
    `too many voters are missing for a quorum. ${condition}, call cluster.recover() ` +
    `or POST /cluster/recover ${JSON.stringify({ ended })}`
  );
}
