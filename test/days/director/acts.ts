/** Carries out the acts of a story. */
import { STATUS_MS, type Code } from '../story/notes.js';
import type { Stage } from '../story/stage.js';
import { hasEngine, type Act, type Change, type Ending, type Story, type Target } from '../story/story.js';
import { rushCatalog, spoilItem } from './catalog.js';
import { Drills } from './drills.js';
import type { Faults } from './faults.js';
import type { Fleet, Replica } from './fleet.js';
import { MeshActs } from './mesh-acts.js';
import type { Users } from './users.js';

type ActOf<Type extends Act['type']> = Extract<Act, { type: Type }>;

const GREEN_MS = 300_000;
/** After a longer wait, the cache would repeat its `clear()`. No fault is shorter. */
const FLUSH_MS = 50;

export class Acts {
  /** No user calls before this time. */
  quietUntil = 0;
  private readonly mesh: MeshActs;

  constructor(
    private readonly stage: Stage,
    private readonly fleet: Fleet,
    private readonly users: Users,
    private readonly faults: Faults,
    private readonly story: Story,
  ) {
    this.mesh = new MeshActs(stage, fleet, users);
  }

  async perform(act: Act): Promise<void> {
    const { meanwhile = [] } = act;
    await Promise.all([
      this.carryOut(act),
      ...meanwhile.map((fault) => this.stage.wait(fault.thenMs).then(() => this.carryOut(fault))),
    ]);
  }

  /** Waits until no disturbance is left, and all processes are green. */
  async awaitRecovery(): Promise<void> {
    await this.awaitGreen(() => this.stage.now >= this.faults.disturbedUntil + STATUS_MS);
  }

  private async carryOut(act: Act): Promise<void> {
    const { stage, fleet, users } = this;
    const { ms } = act;
    fleet.note({ type: 'act', deed: act.type, ms });
    if ('who' in act && act.who === 'holder' && users.verbs.includes('deposit')) users.call('deposit');
    switch (act.type) {
      case 'suspend':
        for (const replica of fleet.replicas) this.faults.block(replica, ms);
        return stage.wait(ms);
      case 'restart': {
        if (this.story.setup.backend === 'mesh') await this.awaitRecovery();
        const replica = await fleet.find(act.who);
        return this.restart(replica ? [replica] : [], act.how, ms);
      }
      case 'restartAll':
        return this.restart(fleet.replicas, act.how, ms, act.withEngine);
      case 'deploy':
        await this.deploy(act);
        if (act.change !== 'hold') return;
        await stage.wait(act.thenMs);
        return this.deploy({ ...act, change: 'nothing' });
      case 'scale':
        return this.scale(act);
      case 'batch':
        return users.scheduleBatch(act.count, act.runMs);
      case 'stepDown': {
        const leader = await fleet.find('leader');
        if (this.story.recipes.includes('books')) users.call('balance', leader);
        return void users.call('stepDown', leader);
      }
      case 'link':
        await this.faults.begin(act);
        return void this.flushCache(act);
      case 'quiet':
        this.quietUntil = stage.now + ms + act.thenMs;
        return stage.wait(ms);
      case 'pause':
        return this.pauseReport(ms);
      case 'rollCall':
      case 'resize':
      case 'roll':
      case 'operate':
      case 'freeze':
      case 'meddle':
      case 'wipe':
      case 'overload':
        return new Drills(stage, fleet, users, this).perform(act);
      case 'rush':
        return rushCatalog(stage, users, act.count);
      case 'spoil':
        return spoilItem(stage, users, act);
      case 'poison':
        return this.schedulePoison(ms);
      case 'mesh':
        return this.mesh.carryOut(act);
      default:
        return this.faults.begin(act);
    }
  }

  private async awaitGreen(isOver = (): boolean => true): Promise<void> {
    const { stage, fleet, faults } = this;
    const since = stage.now;
    while (!(await fleet.waitFor(() => isOver() && fleet.isGreen, STATUS_MS)))
      // A node does not lead again while a run of its last term hangs.
      if (stage.now > GREEN_MS + Math.max(since, faults.disturbedUntil, faults.troubledUntil))
        throw new Error('the cluster does not become green');
  }

  /** The manual asks for this before each step of an update. Without disks, a stop just after a cut would lose the majority. */
  private awaitNextStep(): Promise<unknown> {
    const { fleet, story } = this;
    if (hasEngine(story.setup))
      return fleet.waitFor(() => fleet.replicas.every(({ phase }) => phase === 'open'), GREEN_MS);
    return story.setup.backend === 'mesh' ? this.awaitRecovery() : this.awaitGreen();
  }

  private async scale({ by, stopsOldest, ms }: ActOf<'scale'>): Promise<void> {
    const { fleet } = this;
    await this.awaitNextStep();
    for (let count = 0; count < by; count++) fleet.start({ isApi: false });
    await this.stage.wait(ms);
    await this.awaitNextStep();
    const workers = fleet.replicas.filter(({ isApi }) => !isApi);
    await Promise.all(
      (stopsOldest ? workers.slice(0, by) : workers.slice(-by)).map((each) => fleet.end(each, 'stop')),
    );
  }

  private async restart(
    replicas: readonly Replica[],
    how: Ending,
    ms: number,
    withEngine = false,
  ): Promise<void> {
    await Promise.all(replicas.map((replica) => this.fleet.end(replica, how)));
    if (withEngine && hasEngine(this.story.setup))
      await this.faults.begin({ type: 'outage', how: 'restart', ms, thenMs: 0 });
    await this.stage.wait(ms);
    for (const replica of replicas) this.fleet.start(replica);
  }

  private async deploy({ order, isApiFirst, change, ms }: ActOf<'deploy'>): Promise<void> {
    const { fleet } = this;
    fleet.code = changeCode(fleet.code, change, this.story.setup.isUpdate);
    for (const isApi of [isApiFirst, !isApiFirst]) {
      const kind = fleet.replicas.filter((replica) => replica.isApi === isApi);
      if (order !== 'recreate') for (const replica of kind) await this.replace(replica, order, ms);
      else if (kind.length > 0) await this.restart(kind, 'stop', ms).then(() => this.stage.wait(ms));
    }
  }

  async replace(replica: Replica, order: 'stopFirst' | 'startFirst', ms: number): Promise<void> {
    const { fleet, stage } = this;
    await this.awaitNextStep();
    if (order === 'stopFirst') return this.restart([replica], 'stop', ms);
    fleet.start({ isApi: replica.isApi });
    await this.awaitNextStep();
    await stage.wait(ms);
    await fleet.end(replica, 'stop');
  }

  /** The node clears the cache shortly before it gets the values that the others have stored meanwhile. */
  private async flushCache({ who, ms }: Extract<Act, { who: Target }>): Promise<void> {
    if (typeof who !== 'number' || !this.story.recipes.includes('cache')) return;
    await this.stage.wait(ms - FLUSH_MS);
    this.users.call('flush', await this.fleet.find(who));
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

function changeCode(code: Code, change: Change, isUpdate: boolean): Code {
  return {
    renames: code.renames + Number(change === 'name'),
    methodRenames: code.methodRenames + Number(change === 'method'),
    isHalved: code.isHalved !== (change === 'expression'),
    // The next deploy enables the job again.
    isDisabled: !code.isDisabled && change === 'disabled',
    isHeld: change === 'hold',
    isFormer: isUpdate && !code.isFormer,
  };
}
