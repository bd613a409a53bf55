/** Addresses whose last dial failed, with the reason. Helps to diagnose a node that reaches no peer. */
import type { Address } from '@nest-cluster/protocol';
import type { DialFailure } from '../../backend/transport.js';

/** Maximum number of addresses. */
const KEPT_MAX = 32;

export class FailedDials {
  private readonly failures = new Map<Address, DialFailure>();

  failed(address: Address, failure: DialFailure): void {
    this.failures.delete(address);
    this.failures.set(address, failure);
    const [oldest] = this.failures.keys();
    if (oldest !== undefined && this.failures.size > KEPT_MAX) this.failures.delete(oldest);
  }

  reached(address: Address): void {
    this.failures.delete(address);
  }

  /** Latest last. */
  all(): readonly { readonly address: Address; readonly failure: DialFailure }[] {
    return [...this.failures].map(([address, failure]) => ({ address, failure }));
  }
}
