/** Attempts to open a link. A dial succeeds, is refused, or gets no answer. */
import type { Address } from '@nest-cluster/protocol';
import type { Scheduler } from './scheduler.js';
import type { Conditions } from './conditions.js';
import type { Endpoint } from './endpoint.js';
import type { Host } from './host.js';

export const DIAL_TIMEOUT_MS = 2_000;
/** Duration of a handshake with the process itself, in milliseconds. */
const SELF_MS = 1;

export class Dials {
  private readonly hosts = new Map<Address, Host>();
  private readonly listening = new Map<Address, Endpoint>();
  private readonly dialling = new Set<string>();

  constructor(
    private readonly scheduler: Scheduler,
    private readonly conditions: Conditions,
    private readonly reached: (from: Endpoint, peer: Endpoint) => void,
  ) {}

  listen(endpoint: Endpoint): void {
    this.hosts.set(endpoint.address, endpoint.host);
    this.listening.set(endpoint.address, endpoint);
  }

  /** The process has ended. Its kernel refuses connections. */
  end(endpoint: Endpoint): void {
    if (this.listening.get(endpoint.address) === endpoint) this.listening.delete(endpoint.address);
  }

  dial(from: Endpoint, address: Address): void {
    const key = `${from.info.incarnation}>${address}`;
    if (this.dialling.has(key)) return;
    this.dialling.add(key);
    const deadline = this.scheduler.now + DIAL_TIMEOUT_MS;
    const answer = (job: () => void): void => {
      if (!this.dialling.delete(key) || from.ended) return;
      job();
    };
    if (address !== from.address) this.attempt(from, address, deadline, answer);
    else this.scheduler.in(SELF_MS, () => answer(() => from.dialFailed(address, 'self')));
    this.scheduler.at(deadline, () => answer(() => from.dialFailed(address, 'unreachable')));
  }

  private attempt(
    from: Endpoint,
    address: Address,
    deadline: number,
    answer: (job: () => void) => void,
  ): void {
    const host = this.hosts.get(address);
    if (!host || from.ended) return;
    this.scheduler.in(this.conditions.delay(from.host.index, host.index), () => {
      const again = (wait: number): void => {
        if (this.scheduler.now + wait >= deadline) return;
        this.scheduler.in(wait, () => this.attempt(from, address, deadline, answer));
      };
      const { cutAnswer } = this.conditions;
      if (cutAnswer && this.conditions.isCut(from.host.index, host.index))
        return answer(() => from.dialFailed(address, cutAnswer));
      if (!this.conditions.passes(from.host, host)) return again(1_000);
      const peer = this.listening.get(address);
      if (peer?.halted) return again(100);
      this.scheduler.in(this.conditions.delay(host.index, from.host.index), () => {
        if (!this.conditions.passes(host, from.host)) return again(1_000);
        if (from.halted) return again(100);
        if (!peer) return answer(() => from.dialFailed(address, 'refused'));
        if (!peer.ended) answer(() => this.reached(from, peer));
      });
    });
  }
}
