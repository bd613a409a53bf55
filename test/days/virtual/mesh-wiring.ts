/** Connects virtual processes to each other, and gives each machine its disk. */
import { MemoryDisk } from '@nest-cluster/core/internal';
import type { Outage, Setup } from '../story/story.js';
import type { Clock } from './clock.js';
import type { EventLoop } from './event-loop.js';
import { SocketTransport, type Machine, type Network } from './socket-transport.js';
import type { Plug, Wiring } from './wiring.js';

const PORT = 20_001;
/** A real disk gives up its thread if closing takes longer. */
const CLOSE_MS = 5_000;

export class MeshWiring implements Wiring {
  private readonly network: Network;
  private readonly disks = new Map<number, MemoryDisk>();
  /** What discovery lists: the address of each running process. */
  private readonly listed = new Set<string>();
  /** Resets the connections of a process that has vanished, once its address is in use again. */
  private readonly resets = new Map<string, () => void>();
  private stalledUntil = 0;
  private launches = 0;

  constructor(
    private readonly clock: Clock,
    drawLatency: () => number,
    private readonly setup: Setup,
  ) {
    this.network = { clock, drawLatency, listening: new Map() };
  }

  plugIn(loop: EventLoop, host: number): Plug {
    const { size, backend, keepsNames } = this.setup;
    const bind = `127.0.0.${keepsNames ? host : ++this.launches}`;
    const machine: Machine = { loop, host, cutUntil: 0, cutLinks: new Map() };
    const transports: SocketTransport[] = [];
    const disk = backend === 'disks' ? this.mountDisk(loop, host) : undefined;
    const closeAll = (): void => transports.forEach((transport) => void transport.close());
    this.resets.get(bind)?.();
    this.resets.set(bind, closeAll);
    this.listed.add(`${bind}:${PORT}`);
    return {
      options: {
        size,
        bind,
        port: PORT,
        thread: 'main',
        strategy: { name: 'platform', discover: async () => [...this.listed] },
        transport: ({ port }) => {
          const transport = new SocketTransport(this.network, machine, bind, port || PORT + 1);
          transports.push(transport);
          return transport;
        },
        ...(disk && { store: { disk: { openDisk: () => disk } } }),
      },
      cut: (ms, isSilent) => {
        machine.cutUntil = Math.max(machine.cutUntil, this.clock.now + ms);
        if (!isSilent) for (const transport of transports) transport.breakLinks();
      },
      cutLink: (ms, far) =>
        void machine.cutLinks.set(far, Math.max(machine.cutLinks.get(far) ?? 0, this.clock.now + ms)),
      pull: (how) => {
        this.listed.delete(`${bind}:${PORT}`);
        disk?.crash();
        if (how !== 'vanish') closeAll();
      },
    };
  }

  disturbStorage(how: Outage, ms: number): void {
    if (how === 'stall') this.stalledUntil = Math.max(this.stalledUntil, this.clock.now + ms);
    if (how !== 'full') return;
    for (const disk of [...this.disks.values()].slice(-1 - (ms % this.setup.size))) {
      disk.failure = new Error('no space left on device');
      this.clock.after(ms, () => (disk.failure = undefined));
    }
  }

  private mountDisk({ runtime }: EventLoop, host: number): MemoryDisk {
    const measureDelay = (): number => Math.max(2, this.stalledUntil - this.clock.now);
    const disk = this.disks.get(host) ?? new MemoryDisk(runtime, measureDelay);
    disk.runtime = runtime;
    disk.close = (done) => void runtime.after(Math.min(measureDelay(), CLOSE_MS), () => done());
    this.disks.set(host, disk);
    return disk;
  }
}
