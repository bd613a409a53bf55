import { seededRandom, type Random } from '../../src/random.js';
import { RegisterCluster, type RegisterNode } from '../../src/registers/cluster.fixture.js';
import type { RegisterMessage } from '../../src/registers/message.js';

const SEEDS = Number(process.env['REGISTER_RUNS'] ?? 2_000);
const STEPS_MAX = 40;

/** Random faults among three honest nodes and a malicious one. */
class Faults {
  readonly cluster = new RegisterCluster('abc');
  readonly honest = [...this.cluster.nodes];
  readonly history: string[] = [];
  private readonly malicious = this.cluster.start('d');
  private readonly seen: RegisterMessage[] = [{ type: 'survey', term: 1 }];
  private leader: RegisterNode;
  private token = 10;

  constructor(private readonly random: Random) {
    this.leader = this.pick(this.honest);
    this.cluster.letThrough = (message) => this.seen.push(message) > 0;
    this.cluster.lead(this.leader, this.token);
  }

  step(): void {
    const { cluster, leader, malicious, token } = this;
    const node = this.pick(this.honest);
    const acts: Record<string, () => unknown> = {
      writes: () => node.write('seat', String(cluster.now)),
      'is elected': () => this.elect(node),
      'knows no leader': () => node.report(undefined, 0),
      'believes the malicious node': () => node.report(malicious, this.pick([9, token, token + 1, 500])),
      'believes the leader': () => node.report(leader, token),
      'gets a false message': () => cluster.send(malicious, node.info.incarnation, this.falseMessage()),
      'reconnects to the leader': () => this.reconnect(node),
      'sees the lease end': () => (leader.lease = undefined),
      'sees the lease renewed': () => (leader.lease = token),
    };
    const [name, act] = this.pick(Object.entries(acts));
    const ms = this.pick([0, 1, 2, 3, 60]);
    this.history.push(`${leader.name} leads, ${node.name} ${name}, ${ms} ms pass`);
    act();
    cluster.pass(ms);
  }

  end(): void {
    this.cluster.crash(this.malicious);
    for (const node of this.honest) node.report(this.leader, this.token);
    this.cluster.pass(this.pick([0, 5]));
    this.leader.lease = this.token;
    this.cluster.pass(200);
  }

  private elect(node: RegisterNode): void {
    this.leader.lease = undefined;
    this.leader = node;
    node.lease = ++this.token;
    node.report(node, this.token);
  }

  private reconnect(node: RegisterNode): void {
    if (node === this.leader) return;
    this.cluster.cut(node, this.leader);
    this.cluster.pass(2);
    this.cluster.link(node, this.leader);
  }

  private falseMessage(): RegisterMessage {
    const change = (_key: string, value: unknown): unknown => {
      if (this.random() < 0.7) return value;
      if (typeof value === 'number') return this.pick([0, 11, 500, value + 1, value * 2]);
      return typeof value === 'boolean' ? !value : value;
    };
    return JSON.parse(JSON.stringify(this.pick(this.seen)), change) as RegisterMessage;
  }

  private pick<T>(items: readonly T[]): T {
    return items[Math.floor(this.random() * items.length)] as T;
  }
}

it('every node writes again after false leaders, false messages and late leases (K1, W7)', () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const faults = new Faults(seededRandom(seed));
    const { cluster, honest, history } = faults;
    for (let step = 0; step <= seed % STEPS_MAX; step++) faults.step();
    faults.end();
    const outcomes = honest.map((node) => {
      const id = node.write('last', node.name);
      cluster.pass(20);
      return node.outcomes.get(id)?.type;
    });
    const values = honest.map(({ machine }) => machine.registers.get('last')?.value);
    expect({ seed, history, outcomes, values }).toEqual({
      seed,
      history,
      outcomes: ['done', 'done', 'done'],
      values: ['c', 'c', 'c'],
    });
  }
}, 600_000);
