/**
 * The stores of all simulated processes, with their clients and checkers. It observes processes like a checker and creates a
 * store for each. The control plane does not know about it.
 */
import { seededRandom } from '@nest-cluster/protocol';
import { messageOf, type ReplicaNews } from '@nest-cluster/core/internal';
import type { NodeEvent, Random, Resolver, StoredValue } from '@nest-cluster/protocol';
import type { Checker, Ending } from '../checker.js';
import { Network } from '../network.js';
import type { Process } from '../process.js';
import type { World } from '../world.js';
import { Disks } from './disks.js';
import { Phase } from './phase.js';
import { Memory } from './memory.js';
import type { StoreImplementation } from './store-implementation.js';
import type { StoreChecker } from './store-checker.js';
import { StoreClocks } from './store-clocks.js';
import { StoreNode } from './store-node.js';
import { drawSettings, type FleetSettings } from './store-settings.js';
import type { Operation } from './operations.js';
import { Operations } from './operations.js';

const LOOK_MS = 500;

export class StoreFleet implements Checker {
  readonly nodes = new Map<Process, StoreNode>();
  readonly operations = new Operations();
  readonly checkers: StoreChecker[] = [];
  readonly random: Random;
  readonly settings: FleetSettings;
  readonly network: Network;
  readonly disks: Disks | undefined;
  private readonly registerNetwork: Network;
  private readonly clocks: StoreClocks | undefined;
  phase: Phase;
  /** The latest time of any wall clock so far. Any node may have removed entries that expired before it. */
  wallMax = 0;
  /** Number of lost frames at the last look. */
  private lost = 0;
  private readonly memories = new Map<StoreNode, Memory>();

  constructor(
    readonly world: World,
    private readonly implementation: StoreImplementation,
    isStrict = false,
    hasDisks = false,
  ) {
    this.random = seededRandom(world.settings.seed ^ 0x570e);
    this.settings = drawSettings(this.random, world.settings.network.loss > 0, isStrict);
    this.disks = hasDisks ? new Disks(this.random) : undefined;
    this.phase = new Phase(0, this.settings.union);
    this.network = new Network(world.scheduler, world.conditions);
    this.registerNetwork = new Network(world.scheduler, world.conditions, true);
    world.trace?.fault(0, `store ${JSON.stringify(this.settings)}`);
    this.clocks = world.settings.scenarios?.includes('wrongClock') ? new StoreClocks(world) : undefined;
    this.look();
  }

  get living(): StoreNode[] {
    return [...this.nodes.values()];
  }

  /** All nodes of this phase, including ended ones. */
  get allNodes(): IterableIterator<StoreNode> {
    return this.memories.keys();
  }

  started(process: Process): void {
    const node = this.load(process);
    this.nodes.set(process, node);
    this.memories.set(node, new Memory(this.operations));
    for (const checker of this.checkers) checker.started?.(node);
    node.start();
  }

  /** An operator moves a damaged disk aside. */
  private load(process: Process): StoreNode {
    const { name } = process.info;
    try {
      return this.create(process);
    } catch (error) {
      if (this.disks === undefined) throw error;
      if (this.disks.harmed.get(name)?.harm !== 'damaged')
        this.violate('R4', `${name} refuses what it has stored: ${messageOf(error)}`);
      this.disks.of(name).wipe();
      return this.create(process);
    }
  }

  private create(process: Process): StoreNode {
    const { world, implementation, network, settings, random } = this;
    const { voters } = world.settings;
    const resolver: Resolver = (key, candidates) => {
      const words = candidates.map(({ value }) => this.wordsOf(value));
      const node = this.nodes.get(process);
      if (node) for (const checker of this.checkers) checker.resolved?.(node, key, words);
      const text = [...new Set(words.flat())].sort().join(' ');
      return (
        candidates.find(({ value }) => implementation.textOf(value) === text)?.value ??
        implementation.valueOf(text)
      );
    };
    const time = this.clocks?.add(process);
    const machine = implementation.createReplica({
      self: process.info,
      options: settings.options,
      random: seededRandom(random() * 2 ** 32),
      ...(voters && { voters }),
      isCounted: (voters ?? world.settings.size) !== undefined,
      ...(settings.union && { resolver }),
      ...(time && { knowsTime: () => time.isKnown }),
    });
    return new StoreNode(
      process,
      machine,
      {
        scheduler: world.scheduler,
        network,
        list: this.world.voting?.list,
        registerNetwork: this.registerNetwork,
        time,
        trace: world.trace,
        isDiscoveryComplete: implementation.isDiscoveryComplete,
        options: settings.options,
        voters: voters && new Set(voters),
        effect: (from, effect) => this.effect(from, effect),
        violation: (rule, what) => world.violate(rule, what),
      },
      this.disks?.of(process.info.name).open(process.main.thread),
    );
  }

  ended(process: Process, _how: Ending): void {
    const node = this.nodes.get(process);
    if (node === undefined) return;
    this.nodes.delete(process);
    for (const checker of this.checkers) checker.ended?.(node);
    node.end();
  }

  event(process: Process, event: NodeEvent): void {
    this.nodes.get(process)?.event(event);
  }

  memoryOf(node: StoreNode): Memory {
    const memory = this.memories.get(node);
    if (memory === undefined) throw new Error(`${node.name} has no memory`);
    return memory;
  }

  /** A client call. Ignored if the node is not responsive. */
  ask(node: StoreNode, kind: Operation['kind'], key: string, ack: Operation['ack'], ttlMs = 0): void {
    if (node.isResponsive) this.askNow(node, kind, key, ack, ttlMs);
  }

  /** A call from a listener in the application, which runs within a turn of the main thread. */
  askNow(node: StoreNode, kind: Operation['kind'], key: string, ack: Operation['ack'], ttlMs = 0): void {
    const expiresAt = ttlMs === 0 ? 0 : Math.floor(node.wall()) + ttlMs;
    const seen = kind === 'clear' ? this.allWords(node) : this.visible(node, key);
    const { drops } = node;
    const at = this.world.scheduler.now;
    const operation = this.operations.add({ kind, key, node, ack, at, seen, expiresAt, drops });
    if (kind === 'clear') this.phase.wasCleared = true;
    const { id, word } = operation;
    this.note(node, `${kind} ${key} ${word} over [${seen.join(' ')}] ${ack} ${ttlMs || ''}`);
    for (const checker of this.checkers) checker.asked?.(operation);
    if (kind === 'write')
      node.feed({ type: 'write', id, key, value: this.implementation.valueOf(word), ttlMs, ack });
    else if (kind === 'delete') node.feed({ type: 'delete', id, key, ack });
    else node.feed({ type: 'clear', id, ack });
  }

  /** The words that a read of this key returns on this node. */
  visible(node: StoreNode, key: string, wall = node.wall()): string[] {
    const entry = node.machine.lookup(key);
    if (entry?.value === undefined || (entry.expiresAt !== 0 && entry.expiresAt <= wall)) return [];
    return this.wordsOf(entry.value);
  }

  /** All visible entries of a node that have not expired at `wall`. */
  content(node: StoreNode, wall = node.wall()): Map<string, string> {
    const content = new Map<string, string>();
    for (const [key, { value, expiresAt }] of node.machine.entries())
      if (value !== undefined && (expiresAt === 0 || expiresAt > wall))
        content.set(key, this.implementation.textOf(value));
    return content;
  }

  textOf(value: StoredValue): string {
    return this.implementation.textOf(value);
  }

  wordsOf(value: StoredValue): string[] {
    const text = this.implementation.textOf(value);
    return text.includes(' ') ? text.split(' ') : [text];
  }

  startPhase(): void {
    this.phase = new Phase(this.phase.number + 1, this.settings.union);
    this.operations.clear();
    this.disks?.harmed.clear();
    for (const node of this.memories.keys()) if (node.ended) this.memories.delete(node);
    for (const memory of this.memories.values()) memory.startPhase();
    for (const checker of this.checkers) checker.phaseStarted?.();
  }

  violate(rule: string, what: string): void {
    this.world.violate(rule, what);
  }

  note(node: StoreNode, what: string): void {
    this.world.trace?.fault(this.world.scheduler.now, `store of ${node.name}: ${what}`);
  }

  private allWords(node: StoreNode): string[] {
    const words: string[] = [];
    for (const [key, text] of this.content(node))
      if (this.phase.isCurrent(key)) words.push(...text.split(' '));
    return words;
  }

  private effect(node: StoreNode, effect: ReplicaNews): void {
    this.trace(node, effect);
    if (effect.type === 'change') {
      const { change } = effect;
      // A clock may be ahead for a shorter time than the interval between two checks.
      if (change.type === 'deleted' && change.expired) this.wallMax = Math.max(this.wallMax, node.wall());
      if (change.type === 'written' && this.phase.isCurrent(change.key))
        this.memoryOf(node).show(this.wordsOf(change.value), this.world.scheduler.now);
      for (const checker of this.checkers) checker.changed?.(node, change);
      return;
    }
    // The node reports that it discards what it has loaded. R1 still expects the writes that a quorum acknowledged.
    if (effect.type === 'outdated') this.memories.set(node, new Memory(this.operations));
    if (effect.type === 'otherCluster') this.world.violate('R4', 'a node is refused by its own cluster');
    if (effect.type === 'dropped' && effect.isOwn) this.memoryOf(node).drop();
    else if (effect.type === 'dropped')
      for (const { key } of effect.dropped.entries)
        for (const word of this.visible(node, key)) this.phase.restored.add(word);
    if (effect.type === 'ready' || effect.type === 'dropped') this.remember(node);
    if (effect.type === 'acked' || effect.type === 'failed') {
      const operation = this.operations.byId.get(effect.id);
      if (operation === undefined) for (const checker of this.checkers) checker.effect?.(node, effect);
      if (operation === undefined || operation.node !== node) return;
      operation.state = effect.type === 'acked' ? 'acked' : effect.code;
      if (effect.type === 'acked') for (const checker of this.checkers) checker.acked?.(operation);
      return;
    }
    for (const checker of this.checkers) checker.effect?.(node, effect);
  }

  /** A copy reports only changed entries, so the others are read here. */
  private remember(node: StoreNode): void {
    const memory = this.memoryOf(node);
    for (const [key, text] of this.content(node, 0))
      if (this.phase.isCurrent(key)) memory.show(text.split(' '), this.world.scheduler.now);
  }

  /** Whether the entry of this key has expired on any wall clock. */
  hasExpired(node: StoreNode, key: string): boolean {
    const until = node.machine.lookup(key)?.expiresAt ?? 0;
    return until !== 0 && until <= this.wallMax;
  }

  /** The stores may still differ in this entry, because convergence ignores it. */
  isIgnored(key: string): boolean {
    return this.living.some((node) => this.hasExpired(node, key));
  }

  readWalls(): void {
    for (const host of this.world.hosts) this.wallMax = Math.max(this.wallMax, host.wall());
  }

  private look(): void {
    this.readWalls();
    const { loss, duplication, reordering, tail } = this.world.conditions.quality;
    this.phase.hadFaults ||= loss + duplication + reordering + tail > 0 || this.world.conditions.isSlowed;
    // A loss may begin and end between two looks.
    this.phase.hadFaults ||= this.world.conditions.lost > this.lost;
    this.lost = this.world.conditions.lost;
    const looks = this.living.map((node) => node.read());
    for (const checker of this.checkers) checker.observed?.(looks);
    this.world.scheduler.in(LOOK_MS, () => this.look());
  }

  private trace(node: StoreNode, effect: ReplicaNews): void {
    if (this.world.trace === undefined) return;
    const shown = (field: string, value: unknown): unknown =>
      value !== undefined && (field === 'value' || field === 'previous')
        ? this.implementation.textOf(value as StoredValue)
        : value;
    this.note(node, JSON.stringify(effect, shown));
  }
}
