import type { ClusterResponse, NodeResponse } from '@nest-cluster/management/internal';
import { diagnose, disagreements, cutsBetween, connectivityOf, viewsOf } from './diagnosis.js';

const NOW = 1_000_000;

function node(name: string, sees: readonly string[], change: Partial<NodeResponse> = {}): NodeResponse {
  return {
    name,
    incarnation: `life of ${name}`,
    address: '127.0.0.1:1',
    status: 'up',
    up: true,
    role: 'member',
    self: name === 'a',
    leader: name === 'a',
    startedAt: 0,
    upSince: 0,
    abstaining: false,
    replaced: false,
    protocol: null,
    sees,
    view: {
      state: 'green',
      size: { expected: 3, current: 3 },
      leader: { node: 'a', token: 1, guarantee: 'quorum', limits: [] },
      store: { ready: true, size: 0 },
      warnings: [],
      process: null,
      applicationVersion: null,
      allowsHalt: false,
      traffic: { bytesIn: 0, bytesOut: 0 },
      at: NOW,
    },
    ...change,
  };
}

function cluster(nodes: readonly NodeResponse[], change: Partial<ClusterResponse> = {}): ClusterResponse {
  return {
    cluster: 'test',
    self: 'a',
    state: 'green',
    recovery: 'automatic',
    member: true,
    size: { expected: 3, current: 3 },
    quorum: 2,
    engine: null,
    leader: { node: 'a', token: 1, guarantee: 'quorum', limits: [] },
    since: { state: 0, leader: 0 },
    nodes,
    store: {
      ready: true,
      size: 0,
      bytes: 0,
      bytesMax: 1_000,
      replicas: { all: 2, inSync: 2 },
      conflicts: 0,
      subscriptions: 0,
      guarantee: null,
      limits: [],
    },
    disk: null,
    partitions: [],
    warnings: [],
    ...change,
  };
}

const ALL = ['a', 'b', 'c'];
function warned(name: string, ...warnings: string[]): NodeResponse {
  const { view, ...rest } = node(name, ALL);
  const reported = warnings.map((warning) => {
    const [code = '', message = `about ${code}`] = warning.split('=');
    return { code, message, since: 0 };
  });
  return { ...rest, view: view && { ...view, warnings: reported } };
}

const weights = (findings: ReturnType<typeof diagnose>) =>
  findings.map(({ weight, text }) => `${weight}: ${text}`);

describe('the diagnosis', () => {
  it('is empty if there is no problem', () => {
    expect(diagnose(cluster(ALL.map((name) => node(name, ALL))), NOW)).toEqual([]);
  });

  it('does not blame replication for a failed disk', () => {
    const disk = {
      state: 'failed',
      directory: '/data/0',
      bytes: 0,
      commits: 0,
      commitMs: 0,
      failures: 1,
    } as const;
    expect(
      diagnose(
        cluster(
          ALL.map((name) => node(name, ALL)),
          { state: 'yellow', disk },
        ),
        NOW,
      ),
    ).toEqual([]);
  });

  it('contains the warnings of nodes, with equal ones combined (N7)', () => {
    const nodes = [
      warned('a', 'X', 'CLUSTER_NOT_GREEN'),
      warned('b', 'X'),
      warned('c', 'Y', 'CLUSTER_PEER_REJECTED'),
    ];
    expect(weights(diagnose(cluster(nodes), NOW))).toEqual([
      'warning: a, b: about X.',
      'warning: c: about Y.',
      'note: c: about CLUSTER_PEER_REJECTED.',
    ]);
  });

  it('says each thing once', () => {
    const nodes = ALL.map((name, index) =>
      warned(
        name,
        `CLUSTER_STORE_NEARLY_FULL=${index} MB are used`,
        `CLUSTER_STORE_FULL=writes are refused at ${index} MB`,
        'CLUSTER_ENGINE_FAILED=this node cannot renew in redis: refused',
        'CLUSTER_ENGINE_FAILED=this node cannot publish in redis: refused',
        'CLUSTER_ENGINE_FAILED=this node cannot receive in redis: closed',
        'CLUSTER_STORE_LAGS',
        'CLUSTER_JOB_FAILING',
        'CLUSTER_JOB_BLOCKED',
      ),
    );
    expect(weights(diagnose(cluster(nodes), NOW, [{ weight: 'warning', text: 'A job failed.' }]))).toEqual([
      'warning: A job failed.',
      'warning: All nodes: writes are refused at 0 MB.',
      'warning: All nodes: this node cannot renew in redis: refused; closed.',
      'warning: about CLUSTER_JOB_BLOCKED.',
    ]);
  });

  it('keeps warnings about different subjects apart, and those about jobs that the page has not read', () => {
    const nodes = [
      warned('a', 'X=n2 is late'),
      warned('b', 'X=n3 is late'),
      warned('c', 'CLUSTER_JOB_FAILING'),
    ];
    expect(diagnose(cluster(nodes), NOW)).toHaveLength(3);
  });

  it('names a crashed node until it is replaced', () => {
    const findings = (replaced: boolean): string[] => {
      const crashed = node('d', [], { status: 'down', up: false, view: null, replaced });
      return weights(diagnose(cluster([...ALL.map((name) => node(name, ALL)), crashed]), NOW));
    };
    expect([findings(false), findings(true)]).toEqual([['warning: Down: d.'], []]);
  });

  it('reports one-way cuts with their direction', () => {
    const nodes = [node('a', ALL), node('b', ['a', 'b']), node('c', ALL)];
    expect(cutsBetween(nodes, NOW)).toMatchObject([{ connectivity: { kind: 'oneWay', from: 'b', to: 'c' } }]);
    expect(weights(diagnose(cluster(nodes), NOW))).toEqual([
      'warning: One-way cut: c receives data from b, but not the other way round.',
    ]);
  });

  it('reports cuts in both directions', () => {
    const nodes = [node('a', ALL), node('b', ['a', 'b']), node('c', ['a', 'c'])];
    expect(weights(diagnose(cluster(nodes), NOW))).toEqual(['warning: b and c do not see each other.']);
  });

  it('uses the view of the other node if one does not answer', () => {
    const silent = node('c', [], { view: null });
    const sees = viewsOf([node('a', ['a', 'c']), silent], NOW);
    expect(connectivityOf(node('a', ['a', 'c']), silent, sees)).toEqual({ kind: 'both' });
    expect(connectivityOf(silent, silent, sees)).toEqual({ kind: 'unknown' });
  });

  it('reports nodes that disagree about the leader or the members', () => {
    const other = node('b', ALL);
    const view = other.view && {
      ...other.view,
      leader: { node: 'b', token: 2, guarantee: 'quorum' as const, limits: [] },
      size: { expected: 3, current: 2 },
    };
    const found = disagreements([node('a', ALL), { ...other, view }, node('c', ALL)], NOW);
    expect(found).toEqual([
      'Nodes disagree on who leads. For a, c, a (token 1) leads. For b, b (token 2) leads.',
      'Nodes disagree on who is there. For a, c, 3 nodes are up. For b, 2 nodes are up.',
    ]);
  });

  it('reports a complete cluster that is not green, and nodes with different states', () => {
    const yellow = node('a', ALL);
    const view = yellow.view && { ...yellow.view, state: 'yellow' as const };
    const nodes = [{ ...yellow, view }, node('b', ALL), node('c', ALL)];
    expect(weights(diagnose(cluster(nodes, { state: 'yellow' }), NOW))).toEqual([
      'warning: a does not exchange entries with every node. Is its data port reached?',
      'warning: Nodes are not all in the same state. For a, yellow is the state. For b, c, green is the state.',
    ]);
  });

  it('contains the limits of the leadership and of the store, and no advice that does not fit', () => {
    const findings = (limits: readonly string[]) => {
      const leader = { node: 'a', token: 1, guarantee: 'best-effort' as const, limits };
      const complete = cluster(ALL.map((name) => node(name, ALL)));
      const store = { ...complete.store, limits: ['Writes may be lost.'] };
      return weights(diagnose({ ...complete, leader, store }, NOW));
    };
    expect(findings(['Two may lead.'])).toEqual(['note: Two may lead.', 'note: Writes may be lost.']);
    expect(findings([])).toEqual([
      'note: The guarantee is best-effort: two nodes may lead.',
      'note: Writes may be lost.',
    ]);
  });

  it('ignores outdated views', () => {
    const old = node('b', ALL);
    const view = old.view && { ...old.view, at: NOW - 60_000, leader: null };
    expect(disagreements([node('a', ALL), { ...old, view }], NOW)).toEqual([]);
  });

  it('starts with the most severe problem', () => {
    const nodes = [
      node('a', ['a', 'b']),
      node('b', ['a', 'b'], { status: 'suspect' }),
      node('c', [], { status: 'down', up: false, view: null }),
    ];
    const partitions = [
      { id: '1', state: 'waiting', sides: [['a'], ['b']], detectedAt: 0, report: null },
    ] as const;
    const found = diagnose(
      cluster(nodes, { state: 'red', size: { expected: 3, current: 1 }, leader: null, partitions }),
      NOW,
    );
    expect(weights(found)).toEqual([
      'alarm: No quorum: 1 of 3 nodes are up, 2 are needed. No node can lead.',
      'alarm: A partition waits for your choice: merge the sides, or keep one.',
      'warning: Down: c.',
      'warning: Suspected to be down: b.',
    ]);
  });

  it('contains the remedy if most of the nodes beyond the size have crashed (L1)', () => {
    const textWith = (status: 'down' | 'left'): string | undefined => {
      const nodes = [...ALL.map((name) => node(name, ALL)), node('d', [], { status, view: null })];
      return diagnose(
        cluster(nodes, {
          state: 'red',
          quorum: 4,
          leader: null,
          voters: { list: [], margin: -1, missing: status === 'down' ? ['d'] : [] },
        }),
        NOW,
      )[0]?.text;
    };
    expect(textWith('down')).toMatch(/4 are needed.* Missing voters: d.* use Recover/);
    expect(textWith('left')).toMatch(/4 are needed. No node can lead.$/);
  });
});
