/**
 * P4: after any choices, all nodes finally show the entries of one side, or the merged entries of several sides. No other entries
 * may be missing. Without a new fault, no partition follows a choice.
 */
import type { ReplicaNews } from '@nest-cluster/core/internal';
import type { Choice } from '@nest-cluster/protocol';
import type { StoreFleet } from '../fleet.js';
import type { StoreChecker } from '../store-checker.js';
import type { StoreNode } from '../store-node.js';

type Words = ReadonlyMap<string, ReadonlySet<string>>;

interface Side {
  readonly nodes: readonly StoreNode[];
  /** The visible words of the side before the choice. */
  readonly shown: Words;
}

/** A decided choice is valid for at least this time. Later, an interrupted one may be replaced. */
const DECIDED_MS = 3_000;
/** Below the ids of all other calls. */
const FIRST_ID = -1_000;

export class Outcomes implements StoreChecker {
  private sides: readonly Side[] = [];
  private readonly requests = new Map<number, string>();
  private lastId = FIRST_ID;
  private isEndExpected = false;
  private acknowledged: { readonly choice: string; readonly at: number } | undefined;

  constructor(private readonly fleet: StoreFleet) {}

  /** Called before the first choice between these sides. */
  expect(sides: readonly (readonly StoreNode[])[]): void {
    this.sides = sides.flatMap((nodes) => {
      const [first] = nodes;
      return first === undefined ? [] : [{ nodes, shown: this.counted(first) }];
    });
  }

  /** Called before a choice, when all faults have ended. */
  expectEnd(): void {
    this.isEndExpected = true;
  }

  /** Choices of a scenario, made at almost the same time. At most one of two different ones may be acknowledged. Returns a call id. */
  request(choice: Choice): number {
    this.requests.set(--this.lastId, JSON.stringify(choice));
    return this.lastId;
  }

  effect(node: StoreNode, news: ReplicaNews): void {
    if (this.isEndExpected && news.type === 'partitionDetected')
      this.fleet.violate('P4', `${node.name} detected a partition after a choice, without a new fault`);
    const choice = news.type === 'acked' ? this.requests.get(news.id) : undefined;
    if (choice === undefined) return;
    const { now } = this.fleet.world.scheduler;
    const { acknowledged } = this;
    if (acknowledged !== undefined && acknowledged.choice !== choice && now - acknowledged.at < DECIDED_MS)
      this.fleet.violate(
        'P4',
        `${node.name} acknowledged ${choice}, and ${acknowledged.choice} was acknowledged before`,
      );
    this.acknowledged = { choice, at: now };
  }

  phaseStarted(): void {
    this.sides = [];
    this.requests.clear();
    this.acknowledged = undefined;
    this.isEndExpected = false;
  }

  converged(): void {
    const { fleet, sides } = this;
    const [node] = fleet.living;
    if (sides.length === 0 || node === undefined) return;
    const shown = this.counted(node);
    // The writes of a `keep` may have ended with its executor.
    const outcomes = this.choices().flatMap((chosen) => [
      this.merged(chosen),
      this.merged(chosen, fleet.phase.restored),
    ]);
    if (outcomes.some((outcome) => this.isSame(shown, outcome))) return;
    const all = this.merged(sides);
    const missing = [...all.keys()].filter((key) => !shown.has(key));
    fleet.violate(
      'P4',
      `${node.name} shows neither what one side had nor what several had merged; ` +
        `${missing.length} of ${all.size} keys are missing: ${missing.slice(0, 3).join(' ')}`,
    );
  }

  private counted(node: StoreNode): Words {
    const counted = [...this.fleet.content(node)].filter(([key]) => this.fleet.phase.isCounted(key));
    return new Map(counted.map(([key, text]) => [key, new Set(text.split(' '))]));
  }

  /** All non-empty combinations of sides. */
  private choices(): (readonly Side[])[] {
    const { sides } = this;
    return Array.from({ length: 2 ** sides.length - 1 }, (_, index) =>
      sides.filter((_side, at) => ((index + 1) >> at) % 2 === 1),
    );
  }

  /** The words of these sides that none of them has replaced. */
  private merged(sides: readonly Side[], restored?: ReadonlySet<string>): Words {
    const gone = this.followedBy(new Set(sides.flatMap(({ nodes }) => nodes)));
    const merged = new Map<string, Set<string>>();
    for (const { shown } of sides)
      for (const [key, words] of shown)
        for (const word of words)
          if (!gone.has(word) || restored?.has(word))
            merged.set(key, (merged.get(key) ?? new Set<string>()).add(word));
    return merged;
  }

  private followedBy(nodes: ReadonlySet<StoreNode>): ReadonlySet<string> {
    const { operations } = this.fleet;
    const followed = new Set<string>();
    for (const { node, seen } of operations.byId.values())
      if (nodes.has(node)) for (const word of operations.closureOf(seen)) followed.add(word);
    return followed;
  }

  private isSame(shown: Words, outcome: Words): boolean {
    if (shown.size !== outcome.size) return false;
    for (const [key, words] of outcome) {
      const there = shown.get(key);
      if (there === undefined || [...there].some((word) => !words.has(word))) return false;
      if (this.fleet.settings.union && there.size !== words.size) return false;
    }
    return true;
  }
}
