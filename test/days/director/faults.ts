/** Carries out the faults of a story, which go on beside its other acts. */
import type { Disturbance } from '../story/notes.js';
import type { Stage } from '../story/stage.js';
import type { Act, Target } from '../story/story.js';
import type { Fleet, Replica } from './fleet.js';

export type Fault = Extract<
  Act,
  {
    type:
      | 'cut'
      | 'block'
      | 'flap'
      | 'link'
      | 'late'
      | 'crash'
      | 'slow'
      | 'outage'
      | 'trouble'
      | 'clock'
      | 'failover';
  }
>;

const FLAP_MS = 50;

export class Faults {
  disturbedUntil = 0;
  /** Until then, handlers are in trouble or clocks are wrong. */
  troubledUntil = 0;
  private isFailingOver = false;

  constructor(
    private readonly stage: Stage,
    private readonly fleet: Fleet,
    private readonly random: () => number,
  ) {}

  async begin(fault: Fault): Promise<void> {
    const { stage, fleet } = this;
    const { ms } = fault;
    switch (fault.type) {
      case 'cut':
        return this.hit(fault.who, ({ process, pid }) => {
          process.cut(ms, fault.isSilent);
          this.noteDisturbance('cut', ms, pid);
        });
      case 'link':
        return this.hit(fault.who, ({ process, pid }) => {
          const others = fleet.replicas.filter((other) => other.pid !== pid);
          process.cutLink(ms, others[ms % others.length]?.host ?? 0);
          this.noteDisturbance('link', ms, pid);
        });
      case 'late':
        return this.hit(fault.who, ({ process, pid }) => {
          process.delayChanges(ms);
          this.noteDisturbance('late', ms, pid);
        });
      case 'block':
        return this.hit(fault.who, (replica) => this.block(replica, ms));
      case 'flap':
        return this.hit(fault.who, (replica) => this.flap(replica, ms));
      case 'crash':
        return this.hit(fault.who, ({ process }) => process.end('kill'));
      case 'slow':
        stage.slowDown(fault.latencyMs, ms);
        return this.noteDisturbance('slow', ms + fault.latencyMs);
      case 'outage':
        stage.disturbStorage(fault.how, ms);
        return this.noteDisturbance('outage', ms);
      case 'failover':
        return this.failOver(fault.lagMs, ms);
      case 'trouble':
        return this.hitOneOrAll(fault.who, (replica) => {
          const order = { type: 'trouble', how: fault.how, until: stage.now + ms } as const;
          this.troubledUntil = Math.max(this.troubledUntil, order.until);
          fleet.note({ type: 'troubled', until: order.until }, replica?.pid);
          if (replica) replica.process.send(order);
          else fleet.orderAll(order);
        });
      case 'clock':
        return this.hitOneOrAll(fault.who, (replica) => this.skewClock(fault.byMs, ms, replica));
    }
  }

  block(replica: Replica, ms: number): void {
    this.fleet.block(replica, ms);
    // The process gets this before its overdue timers, so it must tell from its clock that it no longer leads.
    replica.process.send({ type: 'look' });
    this.noteDisturbance('block', ms, replica.pid);
  }

  private async hit(who: Target, harm: (replica: Replica) => unknown): Promise<void> {
    const replica = await this.fleet.find(who);
    if (replica) await harm(replica);
  }

  private async hitOneOrAll(who: Target | 'all', harm: (replica?: Replica) => void): Promise<void> {
    return who === 'all' ? harm() : this.hit(who, harm);
  }

  private noteDisturbance(how: Disturbance, ms: number, pid?: number): void {
    const until = this.stage.now + ms;
    this.disturbedUntil = Math.max(this.disturbedUntil, until);
    this.fleet.note({ type: 'disturbed', how, until }, pid);
  }

  /** Connections break again and again, so that requests take effect and lose their answers. */
  private async flap({ process, pid }: Replica, ms: number): Promise<void> {
    const { stage } = this;
    this.noteDisturbance('flap', ms + FLAP_MS, pid);
    for (const until = stage.now + ms; stage.now < until; await stage.wait(40 * FLAP_MS * this.random()))
      process.cut(FLAP_MS, false);
  }

  /** A standby that lags takes over. The engine has only one. */
  private async failOver(lagMs: number, ms: number): Promise<void> {
    if (this.isFailingOver) return;
    const { stage } = this;
    const [since, promote] = [stage.now, stage.cutReplica?.()];
    this.isFailingOver = true;
    await stage.wait(lagMs);
    this.isFailingOver = false;
    stage.disturbStorage('restart', ms);
    this.noteDisturbance('outage', ms);
    promote?.();
    if (promote) this.fleet.note({ type: 'forgot', since });
  }

  private skewClock(byMs: number, ms: number, replica?: Replica): void {
    const { stage } = this;
    if (!stage.stepClock) return;
    // After the correction of a clock that was ahead, jobs wait until the true time has caught up.
    const until = stage.now + ms + Math.max(0, byMs);
    this.troubledUntil = Math.max(this.troubledUntil, until);
    this.fleet.note({ type: 'skewed', byMs, until }, replica?.pid);
    stage.stepClock(byMs, replica?.host);
    void stage.wait(ms).then(() => stage.stepClock?.(-byMs, replica?.host));
  }
}
