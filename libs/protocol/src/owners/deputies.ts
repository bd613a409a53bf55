/**
 * The deputies of the leader in one term (L24). A deputy runs leader-only methods that the leader lacks. Its lease lies within that of the
 * leader, which keeps its own until the deputies have ended. So no other term overlaps with theirs, whichever release the next leader has.
 *
 *   a method is   its deputy reports it as held   as draining   not at all   its lease ends   another node asks for it
 *   free                                                                                      granted, if it may run beside all others
 *   granted       renewed                         granted       free         lapsed
 *   lapsed        granted again                                                               it needs a new term, for a greater token
 */
import { CLOCK_DRIFT } from '../instant.js';

/** Two methods must both have existed for so long before they count as two, and not as one and its replacement. In milliseconds. */
export const APART_MS = { otherKind: 30_000, sameKind: 600_000 } as const;

/** A node, and its methods for the leader of the cluster. */
export interface MethodHolder {
  /** Name of the node. */
  readonly name: string;
  /** Incarnation of the node. */
  readonly incarnation: string;
  /** Its base name. */
  readonly kind: string;
  /** Labels such as `Billing.closeDay()`. */
  readonly methods: ReadonlySet<string>;
}

/** What a node tells the leader. */
export interface DeputyReport {
  /** The methods that it would begin. */
  readonly wanted: readonly string[];
  /** The methods whose lease it has, and wants to renew. */
  readonly held: readonly string[];
  /** The methods whose lease it has given up, although their work still runs. */
  readonly draining: readonly string[];
}

/** What the leader knows when it answers. */
export interface DeputyView {
  /** The leader itself. */
  readonly leader: MethodHolder;
  /** The monotonic time at which its lease ends. */
  readonly until: number;
  /** False if it appoints nobody, as at the end of its term. */
  readonly appoints: boolean;
  /** For how many milliseconds some node has had the method. */
  readonly measureAge: (method: string) => number;
  /** Whether some node has the method in an election by name instead. */
  readonly hasMoved: (method: string) => boolean;
  /** What the node with this incarnation has announced about its method. */
  readonly describe: (method: string, incarnation: string) => DeclaredMethod;
}

/** A leader-only method on one node. */
export interface DeclaredMethod {
  /** Such as `Billing.closeDay()`. */
  readonly label: string;
  /** Stands for the base name and the script of the node, if those are known. */
  readonly kind: string | undefined;
  /** Stands for the times of a timer or a job, if they are known. */
  readonly times: string | undefined;
  /** The other kinds whose nodes have all had this method too. */
  readonly sharers: readonly string[];
}

/** The answer to a report. */
export interface DeputyGrant {
  /** The methods that the node may run. */
  readonly granted: readonly string[];
  /** For how many milliseconds after it has sent its report. */
  readonly leaseMs: number;
  /** A method waits, because its last deputy has not ended cleanly. */
  readonly needsTerm: boolean;
}

/**
 * Whether a deploy may have made one method of the other. Names such as `handleCron` are common, so that also needs the same times, and one
 * kind of process that has had both.
 */
export function mayBeRenamed(one: DeclaredMethod, other: DeclaredMethod): boolean {
  if (!looksRenamed(one.label, other.label)) return false;
  if (one.times !== undefined && other.times !== undefined && one.times !== other.times) return false;
  if (one.kind === undefined || other.kind === undefined || one.kind === other.kind) return true;
  return one.sharers.includes(other.kind) || other.sharers.includes(one.kind);
}

/** Whether only the class or only the name differs. */
export function looksRenamed(one: string, other: string): boolean {
  const dot = one.indexOf('.');
  return other.startsWith(one.slice(0, dot + 1)) || other.endsWith(one.slice(dot));
}

/** The deputies of one term. */
export class Deputies {
  private readonly leases = new Map<string, { readonly deputy: MethodHolder; readonly until: number }>();
  /** The incarnation that may still work, by method. */
  private readonly lapsed = new Map<string, string>();

  /** The monotonic time at which `expire` is due. It is infinite without a deputy. */
  nextDeadline(): number {
    return Math.min(...Array.from(this.leases.values(), ({ until }) => until));
  }

  /** The deputy of this method, if it has one. */
  find(method: string): MethodHolder | undefined {
    return this.leases.get(method)?.deputy;
  }

  /** The deputy of each method. */
  list(): ReadonlyMap<string, MethodHolder> {
    return new Map(Array.from(this.leases, ([method, { deputy }]) => [method, deputy]));
  }

  /** Ends the leases that were not renewed until this monotonic time. */
  expire(now: number): void {
    for (const [method, { deputy, until }] of this.leases) {
      if (now < until) continue;
      this.leases.delete(method);
      this.lapsed.set(method, deputy.incarnation);
    }
  }

  /** Takes the report of a node at this monotonic time. Reports of one node must come in their order. */
  step(
    node: MethodHolder,
    { wanted, held, draining }: DeputyReport,
    view: DeputyView,
    now: number,
  ): DeputyGrant {
    this.expire(now);
    const isOwn = (method: string): boolean =>
      this.leases.get(method)?.deputy.incarnation === node.incarnation;
    for (const method of this.leases.keys())
      if (isOwn(method) && ![wanted, held, draining].some((list) => list.includes(method)))
        this.leases.delete(method);
    const granted: string[] = [];
    let needsTerm = false;
    for (const method of [...held, ...(view.appoints ? wanted : [])]) {
      if (!isOwn(method)) {
        if (!view.appoints || this.leases.has(method) || !this.mayRun(method, node, view)) continue;
        const isSpoiled = (this.lapsed.get(method) ?? node.incarnation) !== node.incarnation;
        needsTerm ||= isSpoiled;
        if (isSpoiled) continue;
      }
      this.lapsed.delete(method);
      this.leases.set(method, {
        deputy: node,
        until: Math.max(view.until, this.leases.get(method)?.until ?? 0),
      });
      granted.push(method);
    }
    const leaseMs = Math.floor(((view.until - now) * (1 - CLOCK_DRIFT)) / (1 + CLOCK_DRIFT));
    return { granted, leaseMs, needsTerm };
  }

  /** Whether the leader has got a method that must not run beside one of a deputy, as from a module that loads late. */
  hasConflict({ methods, incarnation }: MethodHolder, describe: DeputyView['describe']): boolean {
    return [...this.leases].some(
      ([method, { deputy }]) =>
        methods.has(method) ||
        [...methods].some(
          (own) =>
            !deputy.methods.has(own) &&
            mayBeRenamed(describe(method, deputy.incarnation), describe(own, incarnation)),
        ),
    );
  }

  /** Each method that runs on a node without this one, and that this node lacks, may be its predecessor or its successor. */
  private mayRun(method: string, node: MethodHolder, view: DeputyView): boolean {
    const { leader, measureAge, hasMoved, describe } = view;
    if (!node.methods.has(method) || leader.methods.has(method) || hasMoved(method)) return false;
    // A leader with only a part of the methods of this node yields to it (L13).
    if ([...leader.methods].every((each) => node.methods.has(each))) return false;
    const running = [...Array.from(leader.methods, (each) => [each, leader] as const), ...this.list()];
    return running.every(([other, runner]) => {
      if (node.methods.has(other) || runner.methods.has(method)) return true;
      if (mayBeRenamed(describe(method, node.incarnation), describe(other, runner.incarnation))) return false;
      const apartMs = runner.kind === node.kind ? APART_MS.sameKind : APART_MS.otherKind;
      return Math.min(measureAge(method), measureAge(other)) >= apartMs;
    });
  }
}
