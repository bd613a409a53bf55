/** What runs the nodes: it starts and stops processes, lists them for discovery, and waits for their readiness. */
import { directoryIn } from '@nest-cluster/core/internal';
import { shuffled, type Address, type NodeEvent } from '@nest-cluster/protocol';
import { MemoryLeaseServer } from '@nest-cluster/testing/internal';
import type { Checker } from '../checker.js';
import { crash, leave, loseHost, partition } from '../faults.js';
import { Network } from '../network.js';
import type { Process } from '../process.js';
import type { FullImplementation } from '../product.js';
import { between } from '../scenario.js';
import { pick } from '../settings.js';
import { VirtualDisk } from '../virtual-disk.js';
import type { World } from '../world.js';
import { DeployNode, type DeployContext } from './deploy-node.js';
import type { Deployment } from './deployment.js';
import type { Ledger } from './ledger.js';
import { Availability } from './availability.js';

/** Steps of an act, with the milliseconds between them. */
export type Steps = Generator<number, void, void>;

const PATIENCE_MS = 100_000;
/** Longest time for which discovery lists a process that has ended, in milliseconds. */
const STALE_MS = 8_000;
const SHUTDOWN_MS = 10_000;
const HAND_OVER_MS = 5_000;

export class Platform implements Checker {
  /** Discovery shows these nodes only to each other. */
  hidden: readonly DeployNode[] = [];
  private readonly all = new Map<Process, DeployNode>();
  private readonly staleUntil = new Map<Address, number>();
  readonly context: DeployContext;
  /** The disk of the process that starts. */
  private mounted: VirtualDisk | undefined;
  private readonly disks: VirtualDisk[] = [];
  /** Nodes without a disk may acknowledge writes. */
  isVolatile = false;
  /** The error that all wall clocks share, in milliseconds. */
  clockErrorMs = 0;
  /** The time that an application needs for its open requests, and later for its own shutdown hooks, in milliseconds. */
  slowness = { drainMs: 0, destroyMs: 0 };
  private count = 0;

  constructor(
    readonly world: World,
    readonly deployment: Deployment,
    readonly ledger: Ledger,
    implementation: FullImplementation,
  ) {
    world.contactPoints = [];
    if (deployment.hasDisks) ledger.decided = (key): void => this.checkSynced(key);
    ledger.findReader = (): DeployNode | undefined =>
      this.some(1).find((node) => node.isResponsive && node.hasStore);
    this.context = {
      world,
      deployment,
      implementation,
      availability: new Availability(world),
      network: new Network(world.scheduler, world.conditions, true),
      engine: { register: new MemoryLeaseServer().register(), candidates: new Set() },
      joined: (node) => ledger.joined(node),
      lost: (loss) => ledger.reported(loss),
    };
  }

  /** The nodes that run, oldest first. */
  get nodes(): DeployNode[] {
    return [...this.all.values()];
  }

  /** The fewest nodes that the deployment allows. */
  get fewest(): number {
    return this.deployment.sizeMin;
  }

  started(process: Process): void {
    const node = new DeployNode(process, this.context, this.mounted);
    this.all.set(process, node);
    this.discover(node, between(this.world, 1, this.world.random() < 0.3 ? 4_000 : 50), 250);
  }

  event(process: Process, event: NodeEvent): void {
    this.all.get(process)?.event(event);
  }

  ended(process: Process): void {
    this.all.get(process)?.end();
    this.all.delete(process);
    this.staleUntil.set(process.info.address, this.world.scheduler.now + between(this.world, 0, STALE_MS));
  }

  start(count: number): DeployNode[] {
    return Array.from({ length: count }, () =>
      this.startOn(this.deployment.hasDisks ? this.newDisk() : undefined),
    );
  }

  startOn(disk: VirtualDisk | undefined): DeployNode {
    const { world, nodes, deployment } = this;
    const host = pick(
      world.hosts.filter((each) => !each.lost && !nodes.some(({ process }) => process.host === each)),
      world.random,
    );
    const name = deployment.voters?.find((voter) => nodes.every((node) => node.name !== voter));
    const directory = disk && directoryIn(disk.file.voters, { id: () => `${world.random()}` });
    this.mounted = disk;
    return this.all.get(
      world.start(host.index, host, name ?? `node-${++this.count}`, directory),
    ) as DeployNode;
  }

  newDisk(): VirtualDisk {
    const disk = new VirtualDisk(this.world.random);
    disk.syncMs = pick([1, 4, 40, 200], this.world.random);
    this.disks.push(disk);
    return disk;
  }

  /** This many nodes at random. */
  some(count: number): DeployNode[] {
    return shuffled(
      this.nodes.filter(({ isStopping }) => !isStopping),
      this.world.random,
    ).slice(0, Math.max(0, count));
  }

  /** SIGTERM, to each within a short time. */
  terminate(nodes: readonly DeployNode[], spreadMs = pick([1, 50, 500], this.world.random)): void {
    const { world } = this;
    for (const node of nodes) {
      node.isStopping = true;
      world.scheduler.in(between(world, 0, spreadMs), () => node.process.main.run(() => this.drain(node)));
    }
  }

  /** SIGKILL, or their hosts vanish. */
  kill(nodes: readonly DeployNode[]): void {
    const end = this.world.random() < 0.6 ? crash : loseHost;
    for (const { process } of nodes) end(this.world, process);
  }

  /** Cuts these nodes off from all others, and ends earlier cuts. */
  isolate(nodes: readonly DeployNode[]): void {
    this.world.conditions.clear();
    const sides = [nodes, this.nodes.filter((node) => !nodes.includes(node))];
    partition(
      this.world,
      sides.map((side) => side.map(({ process }) => process)),
    );
  }

  setClocks(errorMs: number): void {
    for (const host of this.world.hosts) host.wallOffset += errorMs - this.clockErrorMs;
    this.clockErrorMs = errorMs;
  }

  /** The data links across the cut break, as if a firewall reset them. */
  resetCutLinks(): void {
    for (const { links, process } of this.nodes)
      for (const { process: other } of this.nodes)
        if (this.world.conditions.isCut(process.host.index, other.host.index))
          links.reset(other.info.incarnation);
  }

  *stop(nodes: readonly DeployNode[]): Steps {
    this.terminate(nodes);
    yield* this.until('ended', () => nodes.find(({ ended }) => !ended));
  }

  /** Like `stop`, in a cluster without faults whose other nodes are a quorum. None of their calls may fail (V9). */
  *stopCleanly(nodes: readonly DeployNode[]): Steps {
    const { availability } = this.context;
    availability.staying = this.nodes.filter((node) => node.isReady && !nodes.includes(node));
    yield* this.stop(nodes);
    availability.staying = [];
  }

  *ready(nodes: readonly DeployNode[]): Steps {
    yield* this.until('ready', () => nodes.find(({ isReady }) => !isReady));
  }

  /** Waits until `late` finds no node. */
  *until(what: string, late: () => DeployNode | undefined): Steps {
    const { world } = this;
    const latest = world.scheduler.now + PATIENCE_MS;
    for (let node = late(); node; node = late()) {
      if (world.scheduler.now > latest) world.violate('convergence', `${node.name} is not ${what}`);
      yield 20;
    }
  }

  private checkSynced(key: string): void {
    const { length } = this.disks.filter(({ file }) => file.registers.has(key));
    if (length < this.fewest && !this.isVolatile)
      this.world.violate('R1', `${key} is acknowledged, and synced on ${length} disks`);
  }

  /** The stages of `core/src/node/incarnation.ts`. */
  private drain(node: DeployNode): void {
    node.setEagerness('last');
    node.process.main.thread.after(
      this.slowness.drainMs && between(this.world, 0, this.slowness.drainMs),
      () => this.shutDown(node),
    );
  }

  private shutDown(node: DeployNode): void {
    const { thread } = node.process.main;
    const [since, limitMs] = [thread.mono(), node.leads() ? 1_000 : SHUTDOWN_MS];
    const keepsSeat = (forMs: number): boolean => {
      const isLost = node.status.isStalled || (node.process.view().state === 'red' && !node.leads());
      return node.status.isNeeded && !isLost && thread.mono() < since + forMs;
    };
    node.giveUpSeat();
    const stop = thread.every(2, () => {
      if (keepsSeat(limitMs)) return;
      stop();
      node.setEagerness('never');
      node.lease?.feed({ type: 'stepDown' });
      const destroyedAt = thread.mono() + this.slowness.destroyMs;
      let handsOverUntil = Infinity;
      leave(this.world, node.process, () => {
        if (keepsSeat(SHUTDOWN_MS) || thread.mono() < destroyedAt) return false;
        node.lease?.feed({ type: 'stop' });
        handsOverUntil = Math.min(handsOverUntil, thread.mono() + HAND_OVER_MS);
        return node.handOver() || thread.mono() >= handsOverUntil;
      });
    });
  }

  private discover(node: DeployNode, afterMs: number, nextMs: number): void {
    const { process } = node;
    process.main.thread.after(afterMs, () => {
      if (process.leaving) return;
      const visible = this.nodes.filter(
        (other) => this.hidden.includes(other) === this.hidden.includes(node),
      );
      const stale = [...this.staleUntil].flatMap(([address, until]) =>
        until > this.world.scheduler.now ? address : [],
      );
      process.handle({
        type: 'contacts',
        addresses: [...visible.map((other) => other.process.info.address), ...stale],
        isAnswer: true,
      });
      node.discoveryWait.answered();
      this.discover(node, nextMs, Math.min(2 * nextMs, 5_000));
    });
  }
}
