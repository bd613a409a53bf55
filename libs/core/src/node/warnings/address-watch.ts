/**
 * Detects that the advertised address is no longer the right one: a container moved, DHCP assigned a new
 * address, or discovery lists the other one of two networks. Updates it without a restart.
 */
import type { Address } from '@nest-cluster/protocol';
import type { ControlPlane } from '../../backend/control-plane.js';
import { parseContactPoint } from '../../support/contact-point.js';
import { inBackground, onGrid, type Cancel, type Runtime } from '../../support/runtime.js';
import { addressNow } from '../../options/node-address.js';

/** Interval of the checks, in milliseconds. */
const CHECK_MS = 2_000;

export class AddressWatch {
  private cancel: Cancel | undefined;

  constructor(
    private readonly plane: Pick<ControlPlane, 'view' | 'move'>,
    /** Contact points of the last discovery, as `host:port`. */
    private readonly found: () => readonly string[],
    private readonly moved: (address: Address) => void,
    private readonly runtime: Runtime,
    private readonly now: typeof addressNow = addressNow,
  ) {}

  start(): void {
    this.stop();
    this.cancel = onGrid(CHECK_MS, () => this.check(), inBackground(this.runtime));
  }

  stop(): void {
    this.cancel?.();
  }

  private check(): void {
    const advertised = parseContactPoint(this.plane.view().self.address);
    if (advertised === undefined) return;
    const before = advertised.host.includes(':') ? `[${advertised.host}]` : advertised.host;
    const host = this.now(before, advertised.port, this.found());
    if (host === before) return;
    this.plane.move(host);
    this.moved(`${host}:${advertised.port}` as Address);
  }
}
