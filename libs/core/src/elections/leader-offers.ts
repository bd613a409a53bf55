/** What each node can do as a leader: its elections by name, and its leader-only methods. */
import { Inject, Injectable } from '@nestjs/common';
import {
  looksRenamed,
  type NodeInfo,
  hashText,
  mayBeRenamed,
  type DeclaredMethod,
} from '@nest-cluster/protocol';
import { Subject } from 'rxjs';
import { EphemeralEntries, type EphemeralSpace } from '../channels/ephemeral/ephemeral-entries.js';
import type { Runtime, Cancel } from '../support/runtime.js';
import { HandlerExplorer } from '../node/events/handler.explorer.js';
import { electionNameOf, hasSubscription, isLeaderOnly, namerOf } from '../leadership/leader-only.rules.js';
import { classNameOf, methodsOf, prototypeOf } from '../methods/methods.js';
import { attempt } from '../node/attempt.js';
import { LocalNode } from '../node/local-node.js';
import { RUNTIME, RESOLVED_OPTIONS } from '../node/tokens.js';
import { isNestTimer } from '../host/handler-metadata.js';
import { applicationScript } from '../options/application-name.js';
import { kindOfProcess, readBaseName } from '../options/node-address.js';
import type { ResolvedOptions } from '../options/resolve-options.js';

/** The entry which says that a node announces its offers. A node of 0.9.0 needs the value true in it. */
const KNOWN = '';
const METHOD = 'method:';
const ELECTION = 'election:';
/** The node has run this method as a deputy. */
const DEPUTY = 'deputy:';
/** That method has kept failing there. */
const FAILED = 'failed:';
/** The `CLUSTER_NODE_BASENAME` or the package name of a node with methods, and a hash of its script. */
const BASE = 'base:';
/** A method, and a hash of its times. */
const TIMES = 'times:';
/** A method, and another kind of nodes that all had it while this node was up. */
const SHARED = 'shared:';
/** The offers of all nodes have arrived after this time, in milliseconds. */
const SETTLE_MS = 2_000;
/** A node notes at most so many other kinds, because each process may have a base name of its own. */
const SHARERS_MAX = 16;

export interface Offerer {
  readonly node: NodeInfo;
  /** The monotonic time at which its first entry arrived. */
  readonly metAt: number;
  /** False until the turn has ended in which its first entries arrived. */
  isCopied: boolean;
  /** Its base name and its script, because an API and a worker often share a package. Undefined for a node without methods, and for one of 0.9.0. */
  kind?: string;
  readonly keys: Set<string>;
}

export interface OfferedMethod {
  readonly label: string;
  readonly election: string | undefined;
}

@Injectable()
export class LeaderOffers {
  readonly changes = new Subject<void>();
  /** Emits the name of an election when a node that had entered it by itself has left it, or is gone. */
  readonly withdrawals = new Subject<string>();
  private joinsOpen: (incarnation: string, election: string) => boolean = () => false;
  /** The keys of this node's methods, by election. */
  private readonly methods = new Map<string | undefined, Set<string>>();
  private readonly byNode = new Map<string, Offerer>();
  private readonly space: EphemeralSpace;
  private readonly sharers = new Set<string>();
  private settling: Cancel | undefined;

  constructor(
    @Inject(EphemeralEntries) entries: EphemeralEntries,
    @Inject(HandlerExplorer) explorer: HandlerExplorer,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    this.space = entries.space('leader', {
      written: ({ node, key }) => {
        const offerer = this.byNode.get(node.incarnation) ?? this.meet(node);
        offerer.keys.add(key);
        if (key.startsWith(BASE)) offerer.kind = kindOfKey(node.name, key);
        if (key.startsWith(BASE) || key.startsWith(METHOD)) this.noteSharersLater();
        this.changes.next();
      },
      deleted: ({ node: { incarnation }, key }) => {
        // The node that goes may be the last one of its kind with a shared method.
        if (this.settling && key.startsWith(METHOD)) this.noteSharers();
        const keys = this.byNode.get(incarnation)?.keys;
        if (keys?.delete(key) === true && keys.size === 0) this.byNode.delete(incarnation);
        if (key.startsWith(ELECTION)) this.withdrawals.next(key.slice(ELECTION.length));
      },
    });
    explorer.inspect({ instance: (instance) => this.offerMethods(instance) });
    node.register('leader offers', {
      bound: () => this.offer(KNOWN),
      release: () => {
        this.settling?.();
        this.settling = undefined;
      },
    });
  }

  /** `joinsOpen` says whether a node is a candidate because the election is open. */
  registerOpenings(joinsOpen: LeaderOffers['joinsOpen']): void {
    this.joinsOpen = joinsOpen;
  }

  findOfferer(incarnation: string | undefined): Offerer | undefined {
    return this.byNode.get(incarnation ?? '');
  }

  listOfferers(): Iterable<Offerer> {
    return this.byNode.values();
  }

  /**
   * What a deploy may have made of this method, if the other node lacks it. Those are its methods that this node lacks, and that differ
   * only in the class, the name or the election.
   */
  listRenames({ keys, node }: Offerer, label: string, election: string | undefined): OfferedMethod[] {
    if (keys.has(`${METHOD}${label}${suffixOf(election)}`)) return [];
    const isOwn = (key: string): boolean => this.methods.values().some((each) => each.has(key));
    return [...keys]
      .filter((key) => key.startsWith(METHOD) && !isOwn(key))
      .map(methodOfKey)
      .filter((other) => {
        if (other.election !== election) return other.label === label;
        // An election by name has no deputies, so only one of the two runs.
        if (election !== undefined) return looksRenamed(label, other.label);
        return this.mayReplace(label, other.label, node.incarnation);
      });
  }

  /** Whether this node's method and that of the other node may be one method under two names (L24). */
  mayReplace(own: string, other: string, incarnation: string): boolean {
    return mayBeRenamed(this.describeMethod(own, this.self), this.describeMethod(other, incarnation));
  }

  readonly describeMethod = (label: string, incarnation: string): DeclaredMethod => {
    const offerer = this.byNode.get(incarnation);
    const times = listDetails(offerer, TIMES, label).sort().join();
    const sharers = [...this.byNode.values()].flatMap((each) => listDetails(each, SHARED, label));
    return { label, kind: offerer?.kind, times: times || undefined, sharers };
  };

  offerElection(election: string): void {
    this.offer(ELECTION + election);
  }

  withdrawElection(election: string): void {
    void attempt('announce that it has left an election', () => this.space.delete(ELECTION + election));
  }

  /** `times`: the expression or the interval of a timer or a job. */
  offerMethod(label: string, election: string | undefined, times?: string): void {
    if (this.methods.size === 0)
      this.offer(`${BASE}${readBaseName(this.options.fallbackName)}\n${hashText(applicationScript())}`);
    if (times !== undefined && election === undefined) this.offer(`${TIMES}${label}\n${hashText(times)}`);
    const key = `${METHOD}${label}${suffixOf(election)}`;
    this.methods.getOrInsert(election, new Set()).add(key);
    this.offer(key);
  }

  isCandidate(incarnation: string, election: string): boolean {
    return (
      this.byNode.get(incarnation)?.keys.has(ELECTION + election) || this.joinsOpen(incarnation, election)
    );
  }

  isEnteredAnywhere(election: string): boolean {
    return this.byNode.values().some(({ keys }) => keys.has(ELECTION + election));
  }

  /** A node whose offers have not arrived may take part in any election. */
  mayBeCandidate(incarnation: string, election: string): boolean {
    return !this.byNode.get(incarnation)?.keys.has(KNOWN) || this.isCandidate(incarnation, election);
  }

  /** This node's methods for the leader of the cluster that the other node is known to lack. */
  methodsMissingOn(incarnation: string): readonly string[] {
    const other = this.byNode.get(incarnation);
    if (!other?.keys.has(KNOWN)) return [];
    const missing = [...(this.methods.get(undefined) ?? [])].filter((key) => !other.keys.has(key));
    return missing.map((key) => key.slice(METHOD.length));
  }

  /** The labels of a node's methods for the leader of the cluster. */
  listMethods(incarnation: string): string[] {
    return listMainLabels(this.byNode.get(incarnation)?.keys ?? []);
  }

  listOwnMethods(): string[] {
    return listMainLabels(this.methods.get(undefined) ?? []);
  }

  /** Whether some node has the method in an election by name, and not for the leader of the cluster. */
  hasMoved(label: string): boolean {
    const key = METHOD + label;
    return [...this.byNode.values()].some(
      ({ keys }) => !keys.has(key) && [...keys].some((each) => each.startsWith(`${key}\n`)),
    );
  }

  noteDeputy(label: string): void {
    this.offer(DEPUTY + label);
  }

  noteFailedDeputy(label: string): void {
    this.offer(FAILED + label);
  }

  /** Whether the node has the method, and has not failed in it as a deputy. */
  isUntried(incarnation: string, label: string): boolean {
    const keys = this.byNode.get(incarnation)?.keys;
    return keys?.has(METHOD + label) === true && !keys.has(FAILED + label);
  }

  /** Whether the two methods belong to different kinds of processes, so that neither has replaced the other (L24). */
  runsApart(one: string, other: string, incarnation: string): boolean {
    const isDeputy = ({ keys }: Offerer): boolean => keys.has(DEPUTY + one) || keys.has(DEPUTY + other);
    return this.byNode.values().some(isDeputy) && !this.mayReplace(one, other, incarnation);
  }

  countMethods(incarnation: string, election: string | undefined): number {
    const suffix = suffixOf(election);
    return [...(this.byNode.get(incarnation)?.keys ?? [])].filter(
      (key) => key.startsWith(METHOD) && (suffix ? key.endsWith(suffix) : !key.includes('\n')),
    ).length;
  }

  /** How many more methods the other node has for the election. Negative if it lacks one of this node's. */
  countFurtherMethods({ node, keys }: Offerer, election: string | undefined): number {
    const own = this.methods.get(election) ?? new Set<string>();
    if ([...own].some((key) => !keys.has(key))) return -1;
    return this.countMethods(node.incarnation, election) - own.size;
  }

  /** Whether another candidate lacks one of this node's methods for the election. */
  hasPoorerCandidate(election: string): boolean {
    return [...this.byNode.values()].some(
      (other) =>
        this.isCandidate(other.node.incarnation, election) && this.countFurtherMethods(other, election) < 0,
    );
  }

  private get self(): string {
    return this.node.running?.plane.view().self.incarnation ?? '';
  }

  private noteSharersLater(): void {
    if (this.settling || new Set([...this.byNode.values()].flatMap(({ kind }) => kind ?? [])).size < 2)
      return;
    this.settling = this.runtime.background(SETTLE_MS, () => {
      this.settling = undefined;
      this.noteSharers();
    });
  }

  /** A deploy may rename a shared method in one kind first. The nodes with the old name then still know that this kind had it. */
  private noteSharers(): void {
    const own = this.byNode.get(this.self);
    for (const [kind, nodes] of Map.groupBy(this.byNode.values(), (each) => each.kind)) {
      if (own === undefined || kind === undefined || kind === own.kind) continue;
      if (!this.sharers.has(kind) && this.sharers.size >= SHARERS_MAX) continue;
      for (const label of this.listOwnMethods()) {
        const key = `${SHARED}${label}\n${kind}`;
        if (own.keys.has(key) || !nodes.every(({ keys }) => keys.has(METHOD + label))) continue;
        this.sharers.add(kind);
        this.offer(key);
      }
    }
  }

  private meet(node: NodeInfo): Offerer {
    const offerer = { node, metAt: this.runtime.mono(), isCopied: false, keys: new Set<string>() };
    this.byNode.set(node.incarnation, offerer);
    this.runtime.turnEnd(() => (offerer.isCopied = true));
    return offerer;
  }

  /** Jobs and timers may be switched off, so they make their own offers. A method whose calls name their elections belongs to none. */
  private offerMethods(instance: object): void {
    for (const [name, method] of methodsOf(prototypeOf(instance)))
      if (
        isLeaderOnly(method) &&
        !isNestTimer(method) &&
        !hasSubscription(method, 'cron') &&
        !namerOf(method)
      )
        this.offerMethod(`${classNameOf(instance)}.${String(name)}()`, electionNameOf(method));
  }

  private offer(key: string): void {
    void attempt('announce what it does as a leader', () => this.space.write(key, true));
  }
}

function listMainLabels(keys: Iterable<string>): string[] {
  return [...keys].flatMap((key) =>
    key.startsWith(METHOD) && !key.includes('\n') ? key.slice(METHOD.length) : [],
  );
}

function listDetails(offerer: Offerer | undefined, type: string, label: string): string[] {
  const prefix = `${type}${label}\n`;
  return [...(offerer?.keys ?? [])].flatMap((key) =>
    key.startsWith(prefix) ? key.slice(prefix.length) : [],
  );
}

function kindOfKey(name: string, key: string): string {
  const [base = '', script] = key.slice(BASE.length).split('\n');
  return `${kindOfProcess(name, base)} ${script}`;
}

function methodOfKey(key: string): OfferedMethod {
  const [label = '', election] = key.slice(METHOD.length).split('\n');
  return { label, election };
}

function suffixOf(election: string | undefined): string {
  return election === undefined ? '' : `\n${election}`;
}
