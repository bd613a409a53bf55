/** Carries out the acts of a story. */
import type { Code } from '../story/notes.js';
import type { Stage } from '../story/stage.js';
import { hasEngine, type Act, type Change, type Ending, type Story, type Target } from '../story/story.js';
import type { Fleet, Replica } from './fleet.js';
import type { Users } from './users.js';

type ActOf<Type extends Act['type']> = Extract<Act, { type: Type }>;

const FLAP_MS = 50;
const GREEN_MS = 300_000;
/** The status of a process is at most this old. */
export const STATUS_MS = 2_000;

export class Acts {
  /** No user calls before this time. */
  quietUntil = 0;
  troubledUntil = 0;
  disturbedUntil = 0;

  constructor(
    private readonly stage: Stage,
    private readonly fleet: Fleet,
    private readonly users: Users,
    private readonly story: Story,
  ) {}

  async perform(act: Act): Promise<void> {
    const { stage, fleet } = this;
    const { ms } = act;
    fleet.note({ type: 'act', deed: act.type, ms });
    switch (act.type) {
      case 'cut': {
        const replica = await this.find(act.who);
        replica.process.cut(ms, act.isSilent);
        return this.noteDisturbance(ms, replica.pid);
      }
      case 'block':
        return this.block([await this.find(act.who)], ms);
      case 'flap':
        return this.flap(await this.find(act.who), ms);
      case 'suspend':
        this.block(fleet.replicas, ms);
        return stage.wait(ms);
      case 'slow':
        stage.slowDown(act.latencyMs, ms);
        return this.noteDisturbance(ms + act.latencyMs);
      case 'outage':
        stage.disturbStorage(act.how, ms);
        return this.noteDisturbance(ms);
      case 'trouble':
        this.troubledUntil = Math.max(this.troubledUntil, stage.now + ms);
        return fleet.orderAll({ type: 'trouble', how: act.how, until: stage.now + ms });
      case 'restart':
        if (this.story.setup.backend === 'mesh') await this.awaitGreen();
        return this.restart([await this.find(act.who)], act.how, ms);
      case 'restartAll':
        return this.restart(fleet.replicas, act.how, ms, act.withEngine);
      case 'deploy':
        await this.deploy(act);
        if (act.change !== 'hold') return;
        await stage.wait(act.thenMs);
        return this.deploy({ ...act, change: 'nothing' });
      case 'stepDown':
        return void this.users.call('stepDown', await this.find('leader'));
      case 'quiet':
        this.quietUntil = stage.now + ms + act.thenMs;
        return stage.wait(ms);
      case 'pause':
        return this.pauseReport(ms);
      case 'poison':
        return this.schedulePoison(ms);
    }
  }

  /** The manual asks for this before each step of an update. */
  async awaitGreen(): Promise<void> {
    const { stage, fleet } = this;
    await stage.wait(Math.max(0, this.disturbedUntil + STATUS_MS - stage.now));
    // A node does not lead again while a run of its last term hangs.
    const ms = GREEN_MS + Math.max(0, this.troubledUntil - stage.now);
    if (!(await fleet.waitFor(() => fleet.isGreen, ms))) throw new Error('the cluster does not become green');
  }

  private async find(who: Target): Promise<Replica> {
    const runner = who === 'runner' ? await this.fleet.findRunner(this.story.setup.periodMs) : undefined;
    const { replicas } = this.fleet;
    const named =
      typeof who === 'number'
        ? replicas[who % replicas.length]
        : replicas.find(({ status }) => status?.isLeader);
    const found = runner ?? named ?? replicas[0];
    if (found === undefined) throw new Error('no process is left');
    return found;
  }

  private noteDisturbance(ms: number, pid?: number): void {
    const until = this.stage.now + ms;
    this.disturbedUntil = Math.max(this.disturbedUntil, until);
    this.fleet.note({ type: 'disturbed', until }, pid);
  }

  private block(replicas: readonly Replica[], ms: number): void {
    for (const replica of replicas) {
      this.fleet.block(replica, ms);
      this.noteDisturbance(ms, replica.pid);
    }
  }

  /** Connections break again and again, so that requests take effect and lose their answers. */
  private async flap({ process, pid }: Replica, ms: number): Promise<void> {
    const { stage, users } = this;
    this.noteDisturbance(ms + FLAP_MS, pid);
    for (const until = stage.now + ms; stage.now < until; await stage.wait(40 * FLAP_MS * users.random()))
      process.cut(FLAP_MS, false);
  }

  private async restart(
    replicas: readonly Replica[],
    how: Ending,
    ms: number,
    withEngine = false,
  ): Promise<void> {
    await Promise.all(replicas.map((replica) => this.fleet.end(replica, how)));
    if (withEngine) this.stage.disturbStorage('restart', ms);
    await this.stage.wait(ms);
    for (const replica of replicas) this.fleet.start(replica);
  }

  private async deploy({ order, isApiFirst, change, ms }: ActOf<'deploy'>): Promise<void> {
    const { fleet } = this;
    fleet.code = changeCode(fleet.code, change);
    for (const isApi of [isApiFirst, !isApiFirst]) {
      const kind = fleet.replicas.filter((replica) => replica.isApi === isApi);
      if (order !== 'recreate') for (const replica of kind) await this.replace(replica, order, ms);
      else if (kind.length > 0) await this.restart(kind, 'stop', ms).then(() => this.stage.wait(ms));
    }
  }

  private async replace(replica: Replica, order: 'stopFirst' | 'startFirst', ms: number): Promise<void> {
    const { fleet, stage } = this;
    const awaitTurn = (): Promise<unknown> =>
      hasEngine(this.story.setup)
        ? fleet.waitFor(() => fleet.replicas.every(({ phase }) => phase === 'open'), GREEN_MS)
        : this.awaitGreen();
    await awaitTurn();
    if (order === 'stopFirst') return this.restart([replica], 'stop', ms);
    fleet.start({ isApi: replica.isApi });
    await awaitTurn();
    await stage.wait(ms);
    await fleet.end(replica, 'stop');
  }

  private async pauseReport(ms: number): Promise<void> {
    if (!this.story.recipes.includes('report')) return;
    await this.users.insist('pause');
    await this.stage.wait(ms);
    await this.users.insist('resume');
  }

  /** The handler of this timer crashes its process in each attempt. */
  private async schedulePoison(ms: number): Promise<void> {
    if (!this.story.recipes.includes('timer')) return;
    const key = `poison-${ms}`;
    this.users.call('schedule', undefined, key);
    for (let runner; (runner = await this.fleet.findRunner(30_000, key));)
      await this.restart([runner], 'kill', 0);
  }
}

function changeCode(code: Code, change: Change): Code {
  return {
    renames: code.renames + Number(change === 'name'),
    methodRenames: code.methodRenames + Number(change === 'method'),
    isHalved: code.isHalved !== (change === 'expression'),
    // The next deploy enables the job again.
    isDisabled: !code.isDisabled && change === 'disabled',
    isHeld: change === 'hold',
  };
}
