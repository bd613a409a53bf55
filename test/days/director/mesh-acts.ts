/** Carries out the steps of the written stories of a real mesh. */
import { areApart, type Condition, type MeshDeed, type Sides } from '../story/mesh-story.js';
import type { Note, Verb } from '../story/notes.js';
import type { Stage } from '../story/stage.js';
import type { Ending } from '../story/story.js';
import type { Fleet, Replica } from './fleet.js';
import type { Users } from './users.js';

const RETRY_MS = 500;

export class MeshActs {
  private split: { readonly sides: Sides; readonly at: number } | undefined;
  /** Holds `pid name` while that process counts that node as up. */
  private readonly peers = new Set<string>();
  private readonly outcomes = new Map<number, Note['type']>();

  constructor(
    private readonly stage: Stage,
    private readonly fleet: Fleet,
    private readonly users: Users,
  ) {
    fleet.watch((note) => {
      if (note.type === 'turned') this.peers[note.isOn ? 'add' : 'delete'](`${note.pid} ${note.subject}`);
      if (note.type === 'answered' || note.type === 'refused') this.outcomes.set(note.id, note.type);
    });
  }

  async carryOut(act: MeshDeed & { readonly ms: number }): Promise<void> {
    if (act.step === 'split') return this.replaceSplit(act.sides);
    const replicas = this.listReplicas(act.hosts);
    if (act.step === 'insist' || act.step === 'await')
      await this.fleet.waitFor(() => replicas.every(({ phase }) => phase !== 'starting'), act.ms);
    switch (act.step) {
      case 'start':
        return act.hosts.forEach((host) => this.fleet.start({ isApi: false, host }));
      case 'call':
        for (const replica of replicas)
          for (let count = 0; count < act.count; count++) this.users.call(act.verb, replica);
        return;
      case 'insist':
        await Promise.all(
          replicas.flatMap((each) => act.verbs.map((verb) => this.insist(verb, each, act.ms))),
        );
        return;
      case 'await':
        return this.awaitCondition(act.hosts, act.condition, act.ms);
      default:
        return this.end(replicas, act.step, act.ms);
    }
  }

  private listReplicas(hosts: readonly number[]): Replica[] {
    return this.fleet.replicas.filter(({ host }) => hosts.includes(host));
  }

  private replaceSplit(sides: Sides): void {
    const { stage, fleet, split } = this;
    if (split) {
      const until = stage.now;
      const pids = split.sides.map((side) => this.listReplicas(side).map(({ pid }) => pid));
      const isNoticed = fleet.replicas.every((replica) => this.isApart(replica));
      fleet.note({ type: 'split', sides: pids, until, isNoticed }, 0, split.at);
      fleet.note({ type: 'disturbed', how: 'split', until }, 0, split.at);
    }
    this.split = sides.length > 0 ? { sides, at: stage.now } : undefined;
    stage.split?.(sides);
  }

  private async end(replicas: readonly Replica[], how: Ending, ms: number): Promise<void> {
    const { stage, fleet } = this;
    const { length } = fleet.replicas;
    const sides = this.split?.sides ?? [];
    const left = fleet.replicas.filter(
      (each) => !replicas.includes(each) && !replicas.some(({ host }) => areApart(sides, host, each.host)),
    );
    // Nodes that shut down hand their seats to those that stay, unless a split hinders them.
    if (
      how === 'stop'
        ? left.length === 0 || (this.split && 2 * left.length < length)
        : 2 * replicas.length > length
    )
      fleet.note({ type: 'disturbed', how: 'wipe', until: stage.now + ms });
    await Promise.all(replicas.map((replica) => fleet.end(replica, how)));
  }

  private async insist(verb: Verb, replica: Replica, ms: number): Promise<void> {
    const { stage, fleet, outcomes } = this;
    for (const deadline = stage.now + ms; stage.now < deadline; await stage.wait(RETRY_MS)) {
      const id = this.users.call(verb, replica);
      await fleet.waitFor(() => outcomes.has(id), deadline - stage.now);
      if (outcomes.get(id) === 'answered') return;
    }
    throw new Error(`${verb} does not succeed in time on host ${replica.host}`);
  }

  private async awaitCondition(hosts: readonly number[], condition: Condition, ms: number): Promise<void> {
    const { stage, fleet } = this;
    const holds = (): boolean =>
      this.listReplicas(hosts)[condition === 'leading' ? 'some' : 'every']((each) =>
        this.meets(each, condition),
      );
    for (const deadline = stage.now + ms; !(await fleet.waitFor(holds, RETRY_MS));) {
      if (stage.now > deadline)
        throw new Error(`the hosts ${hosts.join()} do not reach ${condition} in time`);
      if (condition !== 'leading') continue;
      for (const other of fleet.serving) if (!hosts.includes(other.host)) this.users.call('stepDown', other);
    }
  }

  private meets(replica: Replica, condition: Condition): boolean {
    const { phase, status } = replica;
    if (phase !== 'open' || status === undefined) return false;
    switch (condition) {
      case 'green':
      case 'red':
        return status.state === condition;
      case 'apart':
        return this.isApart(replica);
      case 'leading':
      case 'following':
        return status.isLeader === (condition === 'leading');
      default:
        return status.warnings.includes(condition);
    }
  }

  private isApart({ pid, host }: Replica): boolean {
    return this.fleet.replicas.every(
      (other) =>
        !areApart(this.split?.sides ?? [], host, other.host) || !this.peers.has(`${pid} ${other.name}`),
    );
  }
}
