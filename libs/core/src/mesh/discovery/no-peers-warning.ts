/**
 * Warns once when this node has met no other node for a while (N7): found addresses, failed dials with
 * reasons, and a remedy. Does not warn a node that may be alone on purpose, because it found no address and
 * `size` is unset.
 */
import type { ControlPlaneCounters } from '../../backend/control-plane.js';
import { type ClusterWarnings, HOW_IT_FAILED } from '../../node/warnings/warnings.js';
import type { Cancel, Runtime } from '../../support/runtime.js';

/** Time without peers before the warning, in milliseconds. */
export const ALONE_MS = 20_000;
/** Maximum number of listed addresses. */
const NAMED_MAX = 8;

export interface NodeFacts {
  /** `host:port` of this node. */
  readonly address: string;
  readonly strategy: string;
  readonly size: number | undefined;
  /** Another node is or was a member. */
  readonly hasPeers: () => boolean;
  /** Contact points of the last discovery, as `host:port`. */
  readonly found: () => readonly string[];
  readonly counters: () => Promise<Pick<ControlPlaneCounters, 'failedDials'>>;
}

export class NoPeersWarning {
  private timer: Cancel | undefined;
  private isOver = false;

  constructor(
    private readonly warnings: ClusterWarnings,
    private readonly runtime: Runtime,
  ) {}

  /** Checks once, after `ALONE_MS`. */
  watch(situation: NodeFacts): void {
    if (this.isOver) return;
    this.timer?.();
    this.timer = this.runtime.background(ALONE_MS, () => {
      // Other checks report a control plane that does not answer.
      this.check(situation).catch(() => undefined);
    });
  }

  stop(): void {
    this.isOver = true;
    this.timer?.();
  }

  private async check(situation: NodeFacts): Promise<void> {
    if (situation.hasPeers()) return;
    const { failedDials = [] } = await situation.counters();
    if (this.isOver || situation.hasPeers()) return;
    // The other nodes refuse this one, and a warning already says why.
    if (
      this.warnings
        .list()
        .some(({ code }) => code === 'CLUSTER_NAME_TAKEN' || code === 'CLUSTER_DISK_REFUSED')
    )
      return;
    const problem = problemOf(situation, failedDials);
    if (problem === undefined) return;
    this.isOver = true;
    this.warnings.raise('CLUSTER_NO_PEERS', problem, { holds: () => !situation.hasPeers() });
  }
}

function problemOf(
  { address, strategy, size, found }: NodeFacts,
  failedDials: NonNullable<ControlPlaneCounters['failedDials']>,
): string | undefined {
  if (size === 1) return undefined;
  const others = found().filter((point) => point !== address);
  const failures = failedDials.filter(({ failure }) => failure !== 'self');
  const since = `in ${ALONE_MS / 1_000} s`;
  if (others.length === 0 && failures.length === 0) {
    if (size === undefined) return undefined;
    return (
      `this node found no other node ${since}, but size is ${size}, so there is no leader. Discovery by ${strategy} found no ` +
      `address besides ${address}. Start the other nodes, or check the settings of discovery and the network. In development ` +
      'with a single node, leave out size (CLUSTER_SIZE) and the secret'
    );
  }
  const dials = failures.slice(-NAMED_MAX).map((dial) => `${dial.address}: ${HOW_IT_FAILED[dial.failure]}`);
  return (
    `this node reached no other node ${since}. Discovery by ${strategy} found ${shown(others)}; ` +
    `failed dials: ${dials.length === 0 ? 'none' : dials.join(', ')}. Check that the nodes are running, that these addresses are ` +
    'theirs (CLUSTER_ADVERTISE), and that the ports are open in both directions'
  );
}

function shown(addresses: readonly string[]): string {
  if (addresses.length === 0) return 'no addresses';
  const more = addresses.length > NAMED_MAX ? ` and ${addresses.length - NAMED_MAX} more` : '';
  return `${addresses.slice(0, NAMED_MAX).join(', ')}${more}`;
}
