/** Carries out the deeds that only written stories have. They wait for conditions, so they also work on a busy machine. */
import type { Stage } from '../story/stage.js';
import type { Act, Drill, Ending } from '../story/story.js';
import type { Fleet, Replica } from './fleet.js';
import { overloadCluster } from './overload.js';
import { callRoll } from './roll-call.js';
import type { Users } from './users.js';

/** What a drill needs of the other acts. */
interface Platform {
  /** No user calls before this time. */
  quietUntil: number;
  perform(act: Act): Promise<void>;
  awaitRecovery(): Promise<void>;
  replace(replica: Replica, order: 'stopFirst' | 'startFirst', ms: number): Promise<void>;
}

const BLOCK_MS = 4_000;

export class Drills {
  constructor(
    private readonly stage: Stage,
    private readonly fleet: Fleet,
    private readonly users: Users,
    private readonly platform: Platform,
  ) {}

  async perform(drill: Drill & Act): Promise<void> {
    const { stage, fleet, users, platform } = this;
    switch (drill.type) {
      case 'rollCall':
        return this.awaitWork();
      case 'resize':
        return this.resize(drill.to, drill.how);
      case 'roll':
        return this.roll(drill);
      case 'freeze':
        return this.freezeLeader();
      case 'operate':
        return users.insist(drill.verb);
      case 'meddle':
        if (!stage.meddle) throw new Error('only a real engine can be meddled with');
        return void (await stage.meddle(drill.how));
      case 'wipe':
        // The server of such a story keeps nothing on its disk.
        await platform.perform({ type: 'outage', how: 'restart', ms: drill.ms, thenMs: 0 });
        return fleet.note({ type: 'forgot', since: 0 });
      case 'overload':
        return overloadCluster(stage, fleet, users, drill, (isQuiet) => {
          platform.quietUntil = isQuiet ? Infinity : 0;
        });
    }
  }

  private async awaitWork(): Promise<void> {
    await this.platform.awaitRecovery();
    await callRoll(this.stage, this.fleet, this.users, this.fleet.replicas);
  }

  private async resize(size: number, how: Ending): Promise<void> {
    const { fleet } = this;
    const ending = fleet.replicas.slice(0, Math.max(0, fleet.replicas.length - size));
    await Promise.all(ending.map((replica) => fleet.end(replica, how)));
    while (fleet.replicas.length < size) fleet.start({ isApi: false });
    if (size > 0) await this.awaitWork();
  }

  private async freezeLeader(): Promise<void> {
    const { stage, fleet, users, platform } = this;
    const leader = await fleet.find('leader');
    const who = fleet.replicas.findIndex((replica) => replica === leader);
    const others = fleet.replicas.filter((replica) => replica !== leader);
    const rollCall = callRoll(stage, fleet, users, others).then(() => true);
    // Each block begins before the last one ends.
    do await platform.perform({ type: 'block', who, ms: BLOCK_MS, thenMs: 0 });
    while (!(await Promise.race([rollCall, stage.wait(BLOCK_MS / 2)])));
    await this.awaitWork();
  }

  private async roll({ order, leader, ms }: Extract<Act, { type: 'roll' }>): Promise<void> {
    const { fleet } = this;
    const head = await fleet.find('leader');
    const replicas = fleet.replicas.toSorted((one, other) => Number(one === head) - Number(other === head));
    fleet.code = { ...fleet.code, isFormer: !fleet.code.isFormer };
    for (const replica of leader === 'last' ? replicas : replicas.toReversed()) {
      await this.platform.replace(replica, order, ms);
      await this.awaitWork();
    }
  }
}
