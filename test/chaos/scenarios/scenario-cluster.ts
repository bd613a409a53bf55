/** Controls the cluster of a scenario. Each step waits for its effect. */
import { call, fieldOf, textOf } from '../clients/http.js';
import { countOf, snapshotOf, type PartitionSnapshot } from '../clients/snapshots.js';
import { choose, type Decision } from '../clients/operator.js';
import { KEYS, type StoreClients } from '../clients/store-clients.js';
import type { Violation } from '../history/history.js';
import type { Recorder } from '../history/recorder.js';
import type { Ack } from '../history/records.js';
import type { ChaosCluster } from '../lab/cluster.js';
import type { NodeProcess } from '../lab/node-process.js';
import { between } from '../lab/links.js';
import { hold, until } from '../until.js';

const TIMEOUT_MS = 60_000;
const AT_ONCE = 16;
/** Key prefix of the demo's route for many keys. */
const FILLED = 'k/';

export class ScenarioCluster {
  readonly broken: Violation[] = [];

  constructor(
    readonly processes: ChaosCluster,
    readonly users: StoreClients,
    readonly recorder: Recorder,
    readonly print: (line: string) => void,
    /** Starts at 1. Scenarios that depend on chance run several times. */
    readonly attempt: number,
  ) {}

  node(host: number): NodeProcess {
    const node = this.processes.on(host);
    if (node === undefined) throw new Error(`no process on host ${host}`);
    return node;
  }

  name(host: number): string {
    return this.node(host).name;
  }

  step(what: string): void {
    this.print(`  ${what}`);
  }

  /** Blocks all packets between the groups until the returned function is called. */
  cut(...groups: readonly (readonly number[])[]): () => void {
    this.step(`cut ${groups.map((group) => `{${group.join()}}`).join(' | ')}`);
    return this.processes.addFault({ cut: between(...groups), lossy: [] });
  }

  /** Splits the network and waits until each group only sees itself. */
  async apart(...groups: readonly (readonly number[])[]): Promise<void> {
    for (const group of groups)
      for (const host of group)
        await until(
          `host ${host} sees ${group.length}`,
          TIMEOUT_MS,
          async () => (await this.upSeenBy(host)) === group.length,
        );
  }

  async upSeenBy(host: number): Promise<number> {
    const { body } = await call(this.node(host), '/demo/status');
    const nodes = (fieldOf(body, 'nodes') ?? []) as { up: boolean }[];
    return nodes.filter(({ up }) => up).length;
  }

  /** Waits until these hosts are connected and have the same store. */
  async inSync(...hosts: readonly number[]): Promise<void> {
    for (const host of hosts)
      await until(`host ${host} is in sync with ${hosts.length - 1}`, TIMEOUT_MS, async () => {
        const seen = await snapshotOf(this.node(host));
        return seen?.isReady === true && seen.replicas === hosts.length - 1 && seen.inSync === seen.replicas;
      });
  }

  async write(host: number, key: string, ack: Ack = 'quorum'): Promise<void> {
    const { outcome, code } = await this.users.write('scenario', this.node(host), `${KEYS}${key}`, ack);
    this.step(`write ${key} on ${host} (${ack}): ${outcome} ${code}`);
  }

  async delete(host: number, key: string, ack: Ack = 'quorum'): Promise<void> {
    const { outcome, code } = await this.users.delete('scenario', this.node(host), `${KEYS}${key}`, ack);
    this.step(`delete ${key} on ${host} (${ack}): ${outcome} ${code}`);
  }

  async writeMany(host: number, prefix: string, count: number, ack: Ack): Promise<void> {
    const left = Array.from({ length: count }, (_, index) => `${KEYS}${prefix}-${index}`);
    const work = async () => {
      for (let key = left.pop(); key !== undefined; key = left.pop())
        await this.users.write('scenario', this.node(host), key, ack);
    };
    await Promise.all(Array.from({ length: AT_ONCE }, work));
    this.step(`${count} keys written on ${host} (${ack})`);
  }

  /** Writes many keys that are not in the history, so a copy takes some time. `expectFilled` counts them. */
  async fill(host: number, count: number): Promise<void> {
    await call(this.node(host), `/demo/fill?keys=${count}`, { method: 'POST' });
    this.step(`${count} keys filled in on ${host}`);
  }

  /** Checks that every ready node has all these keys. */
  async expectFilled(rule: string, count: number): Promise<void> {
    for (const node of this.processes.running()) {
      const seen = await snapshotOf(node);
      if (seen?.isReady !== true) continue;
      const keys = await countOf(node, FILLED);
      this.step(`${node.id} is ready and has ${keys ?? 'no answer for'} of ${count} keys`);
      if (keys !== count)
        this.broken.push({
          rule,
          what: `${node.id} is ready with ${keys ?? 'no answer for'} of ${count} keys`,
        });
    }
  }

  async expectAbsent(rule: string, host: number, key: string): Promise<void> {
    const { value } = await this.users.read('scenario', this.node(host), `${KEYS}${key}`);
    if (value !== null) this.broken.push({ rule, what: `host ${host} shows ${key}, which it must not have` });
  }

  async restart(host: number, isRenamed = false): Promise<NodeProcess> {
    this.step(`restart ${host}`);
    return this.processes.restart(host, 'SIGTERM', isRenamed);
  }

  /** Waits after each restart until these hosts are in sync. */
  async restartOneByOne(...hosts: readonly number[]): Promise<void> {
    for (const host of hosts) {
      await this.restart(host);
      await this.inSync(...hosts);
    }
  }

  async kill(host: number): Promise<void> {
    this.step(`kill ${host}`);
    await this.node(host).end('SIGKILL');
  }

  async hold(ms: number): Promise<void> {
    await hold(ms);
  }

  /** The waiting partition on this node with these hosts on its sides; any partition if none are named. */
  waiting(host: number, ...hosts: readonly number[]): Promise<PartitionSnapshot> {
    return until(`a partition waits on host ${host}`, TIMEOUT_MS, async () =>
      (await this.partitions(host)).find(({ sides }) =>
        hosts.every((other) => sides.flat().includes(this.name(other))),
      ),
    );
  }

  async partitions(host: number): Promise<PartitionSnapshot[]> {
    const seen = await snapshotOf(this.node(host));
    return (seen?.partitions ?? []).filter(({ state }) => state === 'waiting');
  }

  async choose(host: number, partition: PartitionSnapshot, decision: Decision): Promise<number> {
    const status = await choose(this.node(host), partition, decision, this.recorder);
    this.step(`${host} gets the choice ${decision.choose} ${decision.side ?? ''}: ${status}`);
    return status;
  }

  async isReady(host: number): Promise<boolean> {
    return (await snapshotOf(this.node(host)))?.isReady === true;
  }

  async leader(): Promise<number> {
    return until('there is a leader', TIMEOUT_MS, async () => {
      for (const node of this.processes.running()) {
        const { status } = await call(node, '/cluster/leader/readiness');
        if (status === 200) return node.host;
      }
      return undefined;
    });
  }

  async leaderSeenBy(host: number): Promise<string> {
    const { body } = await call(this.node(host), '/demo/status');
    return textOf(fieldOf(body, 'leader'), 'node');
  }
}
