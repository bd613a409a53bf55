/** Gives each test of a spec three processes with a control plane each. */
import { MEMBERSHIP_DEFAULTS } from '@nest-cluster/protocol';
import { ControlPlaneNode } from '../../support/control-plane-node.js';
import { until } from '../../support/until.js';

export const config = {
  cluster: 'control-plane-spec',
  host: '127.0.0.1',
  port: 0,
  priority: 0,
  dataPort: 0,
  size: 3,
  security: { kind: 'psk', secrets: ['a secret of more than sixteen characters'] },
  membership: MEMBERSHIP_DEFAULTS,
  leadership: {
    leaseMs: 2_000,
    renewMs: 500,
    stallMs: 1_200,
    candidate: true,
    decides: true,
    stableViewMs: 3_000,
  },
  thread: 'worker',
};

interface View {
  readonly state: string;
  readonly leader: { readonly node: { readonly name: string }; readonly token: number } | null;
}

export const clock = () => Number(process.hrtime.bigint()) / 1e6;

export const nodes: ControlPlaneNode[] = [];

beforeEach(async () => {
  nodes.push(...(await Promise.all(['a', 'b', 'c'].map((name) => new ControlPlaneNode(name).start(config)))));
  const addresses = nodes.map(({ address }) => address);
  await Promise.all(nodes.map((node) => node.ask('contacts', addresses)));
  await settled();
});

afterEach(async () => {
  await Promise.all(nodes.splice(0).map((node) => node.end()));
});

export async function settled(among = nodes): Promise<ControlPlaneNode> {
  return until('all are green and know the leader', async () => {
    const views = await Promise.all(among.map((node) => node.ask<View>('view')));
    if (!views.every(({ state, leader }) => state === 'green' && leader)) return undefined;
    const leading = await leaders(among);
    return leading.length === 1 ? leading[0] : undefined;
  });
}

export async function leaders(among = nodes): Promise<ControlPlaneNode[]> {
  const leads = await Promise.all(among.map((node) => node.ask<boolean>('leads')));
  return among.filter((_, index) => leads[index]);
}
