/** The data links of one simulated process: the production links on its main thread, over the virtual network. */
import { contactPoint, Links, parseContactPoint } from '@nest-cluster/core/internal';
import type { Address, Incarnation, NodeEvent } from '@nest-cluster/protocol';
import type { Network } from './network.js';
import type { Process } from './process.js';
import { VirtualTransport } from './virtual-transport.js';

/** Delay between the protocol's thread and the main thread, in milliseconds. */
export const HOP_MS = 0.05;

export class DataLinks {
  readonly links: Links;
  private readonly transport: VirtualTransport;

  constructor(
    private readonly process: Process,
    network: Network,
    violation: (rule: string, what: string) => void,
  ) {
    const { info, main, host } = process;
    const address = contactPoint(parseContactPoint(info.address)?.host ?? '', info.dataPort) as Address;
    this.transport = new VirtualTransport(info, address, host, network, main.thread);
    this.links = new Links(
      this.transport,
      {
        rejected: (reason) => violation('W5', `${info.name} rejected a peer: ${reason}`),
        unreachable: () => {},
      },
      main.thread,
    );
  }

  start(): void {
    this.links.start(this.process.info);
  }

  event(event: NodeEvent): void {
    this.links.event(event);
  }

  /** Starts or ends congestion of the link to a peer. */
  congest(incarnation: Incarnation, isCongested: boolean): void {
    if (isCongested) this.transport.congest(incarnation);
    else this.transport.drain(incarnation);
  }

  reset(incarnation: Incarnation): void {
    this.transport.closeLink(incarnation, 'abort');
  }

  drainAll(): void {
    this.transport.drainAll();
  }

  end(): void {
    this.links.end();
    this.transport.end();
  }
}
