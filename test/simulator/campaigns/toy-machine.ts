/**
 * A minimal machine for tests of the checkers. Linked nodes are up, and the lowest name leads. It is correct as long as no
 * process ends. Each defect breaks one rule.
 */
import type {
  Address,
  NodeEffect,
  NodeInput,
  Instant,
  ControlMachine,
  NodeEvent,
  NodeInfo,
  NodeMachineConfig,
} from '@nest-cluster/protocol';

export type Defect =
  | 'everybodyLeads'
  | 'oneToken'
  | 'tellsTwice'
  | 'ignoresClosedLinks'
  | 'forgetsOnTick'
  | 'neverLeadsAgain'
  | 'keepsLeaderSecret'
  | 'ticksForNothing'
  | 'throws';

const LEASE_MS = 300;
const TICK_MS = 100;

export class ToyMachine implements ControlMachine {
  private readonly linked = new Map<string, NodeInfo>();
  private readonly contacts = new Set<Address>();
  private deadline: number;
  private leader: NodeInfo | undefined;
  private isGreen = false;
  private token = 0;
  private hadLeader = false;

  constructor(
    private readonly config: NodeMachineConfig,
    now: Instant,
    private readonly defect?: Defect,
  ) {
    this.deadline = now.mono + TICK_MS;
  }

  step(input: NodeInput, now: Instant): NodeEffect[] {
    const effects: NodeEffect[] = [];
    const tell = (event: NodeEvent): void => void effects.push({ type: 'event', event });
    if (input.type === 'contacts') for (const address of input.addresses) this.contacts.add(address);
    if (input.type === 'linkOpened') {
      const known = [...this.linked.values()].find(({ name }) => name === input.peer.name);
      if (known) this.down(known, tell);
      this.linked.set(input.peer.incarnation, input.peer);
      tell({ type: 'nodeUp', node: input.peer });
      if (this.defect === 'tellsTwice') tell({ type: 'nodeUp', node: input.peer });
    }
    if (input.type === 'linkClosed' && this.defect !== 'ignoresClosedLinks') {
      const node = this.linked.get(input.incarnation);
      if (node) this.down(node, tell);
    }
    if (input.type === 'tick' && this.defect !== 'ticksForNothing') this.tick(now, effects, tell);
    return effects;
  }

  nextDeadline(): number {
    return this.deadline;
  }

  private tick(now: Instant, effects: NodeEffect[], tell: (event: NodeEvent) => void): void {
    if (this.defect === 'throws' && now.mono % 1 > 0.99) throw new Error('a defect');
    const { self, random, voters, size } = this.config;
    this.deadline = now.mono + TICK_MS;
    for (const address of this.contacts) effects.push({ type: 'dial', address });
    const [somebody] = this.linked.values();
    if (this.defect === 'forgetsOnTick' && somebody && random() < 0.001) this.down(somebody, tell);
    const all = [self, ...this.linked.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
    const isGreen = all.length >= (voters?.length ?? size ?? 1);
    if (isGreen !== this.isGreen)
      tell({ type: 'stateChanged', state: isGreen ? 'green' : 'red', previous: 'red' });
    this.isGreen = isGreen;
    const leader = isGreen || this.hadLeader ? all[0] : undefined;
    this.hadLeader ||= isGreen;
    if (leader !== this.leader && this.defect !== 'keepsLeaderSecret')
      tell({ type: 'leaderChanged', leader: leader ? { node: leader, token: 0 } : null });
    const isNew = leader !== this.leader;
    this.leader = leader;
    const leads = leader === self || (this.defect === 'everybodyLeads' && leader !== undefined);
    if (!leads || (this.defect === 'neverLeadsAgain' && !self.name.startsWith('node-0'))) return;
    if (isNew) this.token = this.defect === 'oneToken' ? 1 : now.wall;
    effects.push({
      type: 'lease',
      lease: { until: now.mono + LEASE_MS, wallUntil: now.wall + LEASE_MS, token: this.token },
    });
  }

  private down(node: NodeInfo, tell: (event: NodeEvent) => void): void {
    this.linked.delete(node.incarnation);
    tell({ type: 'nodeDown', node, reason: 'failed' });
  }
}
