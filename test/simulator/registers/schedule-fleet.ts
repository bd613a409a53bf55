/** Clients that make, replace and cancel schedules during faults. Only some nodes have the handler, and the leader may lack it (C6). */
import { jobRecords } from '@nest-cluster/core/internal';
import {
  cancelledRecord,
  createScheduler,
  renewedRecord,
  scheduledRecord,
  seededRandom,
  type JobRegister,
  type NodeInfo,
  type Random,
  definitionOfRun,
} from '@nest-cluster/protocol';
import { pick } from '../settings.js';
import type { World } from '../world.js';
import type { RegisterNode } from './register-node.js';
import { ScheduleChecker } from './schedule-checker.js';
import { PLAN, ScheduleNode, UNHANDLED } from './schedule-node.js';

const PACE_MS = 400;
const NAMES = 3;
const AHEAD_MS = 600;
/** Time without faults after which no schedule is due any more: so many milliseconds, and so many leases. */
const FINISHED = { ms: 30_000, leases: 3 };

export class ScheduleFleet {
  private readonly random: Random;
  private readonly checker: ScheduleChecker;
  private readonly nodes = new Set<RegisterNode>();
  private readonly handlers = new Map<RegisterNode, ScheduleNode>();
  private readonly withHandler = new Set<string>();
  /** Names without a call in progress. That of a write with an unknown outcome never returns. */
  private free: string[] = [];
  private lastId = 0;
  private isWorking = false;
  private healedAt: number | undefined;

  constructor(
    private readonly world: World,
    private readonly create: typeof createScheduler = createScheduler,
    private readonly renew: typeof renewedRecord = renewedRecord,
  ) {
    this.random = seededRandom(world.settings.seed ^ 0x5c);
    this.checker = new ScheduleChecker((rule, what) => world.violate(rule, what));
    this.poll();
  }

  get isReached(): boolean {
    return this.healedAt === undefined;
  }

  started(node: RegisterNode): void {
    const { random, checker, create, renew, world } = this;
    this.nodes.add(node);
    if (this.handlers.size > 0 && random() < 0.4) return;
    this.withHandler.add(node.info.incarnation);
    const hasHandler = ({ incarnation }: NodeInfo): boolean => this.withHandler.has(incarnation);
    const violation = (rule: string, what: string): void => world.violate(rule, what);
    this.handlers.set(
      node,
      new ScheduleNode(node, { create, renew, random, checker, hasHandler, violation }),
    );
  }

  ended(node: RegisterNode): void {
    this.handlers.get(node)?.end();
    this.handlers.delete(node);
    this.nodes.delete(node);
  }

  startPhase(): void {
    this.isWorking = true;
    this.healedAt = undefined;
    while (this.free.length < NAMES) this.free.push(jobRecords.scheduleKeyOf('handler', `n${++this.lastId}`));
  }

  healed(): void {
    this.isWorking = false;
    this.healedAt = this.world.scheduler.now;
  }

  /** Nothing is promised until the next phase. */
  mayLose(): void {
    this.isWorking = false;
    this.free = [];
    this.checker.forget();
  }

  private poll(): void {
    const { world, healedAt } = this;
    if (this.isWorking) this.act();
    const limitMs = FINISHED.ms + FINISHED.leases * world.settings.leadership.leaseMs;
    if (healedAt !== undefined) {
      // The node that runs them follows its own clock.
      if (this.handlers.size === 0 || [...this.handlers.values()].some(({ hasWork }) => !hasWork))
        this.healedAt = undefined;
      else if (world.scheduler.now - healedAt > limitMs)
        world.violate('Q3', `a schedule is due ${limitMs} ms after all faults have ended`);
    }
    world.scheduler.in(2 * PACE_MS * this.random(), () => this.poll());
  }

  private act(): void {
    const { free, random } = this;
    const node: RegisterNode | undefined = pick(
      [...this.nodes].filter(({ isResponsive }) => isResponsive),
      random,
    );
    const [key] = node === undefined ? [] : free.splice(Math.floor(random() * free.length), 1);
    if (node === undefined || key === undefined) return;
    const release = (): void => void free.push(key);
    node.call({ type: 'read', key }, (outcome) => {
      if (!('register' in outcome) || free !== this.free) return release();
      const known = jobRecords.decoded(outcome.register);
      this.checker.read(key, known ? [known.record.definition?.id, definitionOfRun(known.record)?.id] : []);
      const choice = random();
      if (known === undefined || choice < 0.35) this.schedule(node, key, known, release);
      else if (choice < 0.55) this.cancel(node, key, known, release);
      else release();
    });
  }

  private schedule(
    node: RegisterNode,
    key: string,
    known: JobRegister | undefined,
    release: () => void,
  ): void {
    const now = Math.floor(node.process.host.wall());
    const data = known === undefined && this.random() < 0.1 ? UNHANDLED : '';
    const definition = { id: String(++this.lastId), at: now + Math.floor(this.random() * AHEAD_MS), data };
    const refused = this.checker.changing(key);
    const acknowledge = this.checker.scheduling(key, definition.id, definition.at);
    const record = scheduledRecord(known?.record, PLAN, definition, now);
    node.call(jobRecords.writeOf(key, record, known?.revision), (outcome) => {
      const { type } = outcome;
      if (type === 'done') acknowledge();
      if (type === 'conflict') refused(jobRecords.decoded(outcome.register)?.record);
      if (type === 'done' || type === 'conflict') release();
    });
  }

  private cancel(node: RegisterNode, key: string, known: JobRegister, release: () => void): void {
    const record = cancelledRecord(known.record);
    const refused = this.checker.changing(key);
    node.call(jobRecords.writeOf(key, record, known.revision), (outcome) => {
      const { type } = outcome;
      if (type === 'done')
        this.checker.cancelled(key, record ? 'running' : 'cancelled', record?.run?.attempt ?? 0);
      if (type === 'conflict') refused(jobRecords.decoded(outcome.register)?.record);
      if (type === 'done' || type === 'conflict') release();
    });
  }
}
