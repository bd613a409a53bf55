import { inspect } from 'node:util';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClusterError } from '@nest-cluster/protocol';
import { CA, NODE } from '../mesh/links/certificates.fixture.js';
import type { ClusterStrategy, Environment, StrategyDefinition } from '../backend/cluster-strategy.js';
import { combine, dns, gossip, hostsFile, statefulSet, staticHosts } from '../strategies/index.js';
import type { ClusterOptions, StoreSettings } from './cluster-options.js';
import { DEFAULTS } from './defaults.js';
import type { LeadershipProvider } from '../backend/leadership-provider.js';
import { stretch } from '../support/secret.js';
import { planeConfig } from '../mesh/plane-config.js';
import { unusedOptions } from './read-leadership-provider.js';
import { readFacts } from './strategy-facts.js';
import { NODE_RUNTIME } from '../support/runtime.js';
import { resolveOptions } from '../module/features.js';

const secret = 'a secret that is long enough';
/** Link keys derived from the secrets. No secret leaves the options. */
const keysOf = (...secrets: string[]) => ({
  kind: 'psk',
  secrets: secrets.map((text) => stretch(text, 'nest-cluster')),
});

function problems(options: ClusterOptions, env: Environment = {}): string[] {
  try {
    resolveOptions(options, env);
    return [];
  } catch (error) {
    if (!(error instanceof ClusterError) || error.code !== 'CLUSTER_OPTIONS_INVALID') throw error;
    return error.message.split('\n').slice(1);
  }
}

describe('resolveOptions', () => {
  it('shows NaN in the error', () => {
    expect(problems({ size: NaN })).toEqual([expect.stringContaining('size: NaN, must be')]);
  });

  it('reports a value that has no JSON', () => {
    const size = 5n as unknown as number;
    expect(problems({ size })).toEqual([expect.stringContaining('size: bigint, must be')]);
  });

  it('reports leadership options that a provider does not use', () => {
    const env = { CLUSTER_PRIORITY: '3', CLUSTER_CANDIDATE: 'false' };
    const { leadershipGiven } = resolveOptions({ leadership: { leaseMs: 800 } }, env);
    const provider = { name: 'own' } as LeadershipProvider;
    expect(unusedOptions(provider, leadershipGiven)).toEqual([
      'priority (CLUSTER_PRIORITY) has no effect: leadership by own does not use it',
      'leadership.leaseMs (CLUSTER_LEASE_MS) has no effect: leadership by own does not use it',
    ]);
    expect(unusedOptions({ ...provider, honours: ['priority', 'leaseMs'] }, leadershipGiven)).toEqual([]);
  });

  const defaults = {
    cluster: 'nest-cluster',
    recovery: 'automatic',
    minority: 'available',
    thread: 'worker',
    priority: 0,
    insecure: false,
    waitForQuorum: false,
    size: undefined,
    name: undefined,
    port: undefined,
    bind: '127.0.0.1',
    strategy: { name: 'gossip' },
    transport: undefined,
    storeEngine: undefined,
    storeResolver: undefined,
    admission: { type: 'user' },
    leadership: DEFAULTS.leadership,
    membership: DEFAULTS.membership,
    store: DEFAULTS.store,
  };

  it('needs no options, and binds to loopback by default (W2)', () => {
    expect(resolveOptions({}, {})).toMatchObject(defaults);
  });

  it('treats null as not set, for options, for groups, and in groups', () => {
    const names = ['strategy', 'size', 'secret', 'certificates', 'waitForQuorum', 'transport'];
    const groups = ['leadership', 'membership', 'store', 'bus'];
    const options = Object.fromEntries([...names, ...groups].map((name) => [name, null]));
    const store = { resolver: null, engine: null } as unknown as StoreSettings;
    for (const given of [options, { store }]) expect(resolveOptions(given, {})).toMatchObject(defaults);
  });

  it.each<[string, string, object]>([
    ['CLUSTER_NAME', 'blue', { cluster: 'blue' }],
    ['CLUSTER_NODE_NAME', 'a@b', { name: 'a@b' }],
    ['CLUSTER_SIZE', '3', { size: 3 }],
    ['CLUSTER_BIND', '127.0.0.2', { bind: '127.0.0.2' }],
    ['CLUSTER_PORT', '0', { port: 0 }],
    ['CLUSTER_PORT', '4000', { port: 4000 }],
    ['CLUSTER_ADVERTISE', 'host.example:4000', { advertise: 'host.example:4000' }],
    ['CLUSTER_ADVERTISE', '[::1]', { advertise: '[::1]' }],
    ['CLUSTER_DATA_PORT', '4001', { dataPort: 4001 }],
    ['CLUSTER_PRIORITY', '-5', { priority: -5 }],
    ['CLUSTER_RECOVERY', 'manual', { recovery: 'manual' }],
    ['CLUSTER_MINORITY', 'read-only', { minority: 'read-only' }],
    ['CLUSTER_WAIT_FOR_QUORUM', 'true', { waitForQuorum: true }],
    ['CLUSTER_WAIT_FOR_QUORUM', '1500', { waitForQuorum: 1500 }],
    ['CLUSTER_DISCOVERY_INTERVAL_MS', '700', { discoveryIntervalMs: 700 }],
    ['CLUSTER_DISCOVERY_TIMEOUT_MS', '800', { discoveryTimeoutMs: 800 }],
    ['CLUSTER_SHUTDOWN_TIMEOUT_MS', '900', { shutdownTimeoutMs: 900 }],
    ['CLUSTER_REBALANCE_AFTER_MS', '950', { rebalanceAfterMs: 950 }],
    ['CLUSTER_THREAD', 'main', { thread: 'main' }],
    ['CLUSTER_INSECURE', 'true', { insecure: true }],
    ['CLUSTER_SECRET', '["one", "two"]', { security: keysOf('one', 'two') }],
    ['CLUSTER_RENEW_MS', '400', { leadership: { ...DEFAULTS.leadership, renewMs: 400 } }],
    ['CLUSTER_STALL_MS', '700', { leadership: { ...DEFAULTS.leadership, stallMs: 700 } }],
    ['CLUSTER_CANDIDATE', 'false', { leadership: { ...DEFAULTS.leadership, candidate: false } }],
    ['CLUSTER_STABLE_VIEW_MS', '10', { leadership: { ...DEFAULTS.leadership, stableViewMs: 10 } }],
    ['CLUSTER_MEMBERSHIP_SUSPICION_MS', '999', { membership: { ...DEFAULTS.membership, suspicionMs: 999 } }],
    [
      'CLUSTER_MEMBERSHIP_SUSPICION_STRETCH',
      '1.5',
      { membership: { ...DEFAULTS.membership, suspicionStretch: 1.5 } },
    ],
    ['CLUSTER_STORE_MAX_VALUE_BYTES', '2048', { store: { maxValueBytes: 2048 } }],
    ['CLUSTER_STRATEGY', 'epmd', { strategy: { name: 'epmd' } }],
    ['CLUSTER_STRATEGY', 'gossip', { strategy: { name: 'gossip' } }],
  ])('reads %s=%s', (variable, value, expected) => {
    expect(resolveOptions({}, { [variable]: value })).toMatchObject(expected);
  });

  it('keeps the number of renewals per lease for a shorter lease (L6)', () => {
    const { leadership } = resolveOptions({}, { CLUSTER_LEASE_MS: '800' });
    expect(leadership).toMatchObject({ leaseMs: 800, renewMs: 200, stallMs: 1_200 });
  });

  it('selects other strategies by variable', () => {
    const env = { CLUSTER_SIZE: '3', CLUSTER_NAMESPACE: 'ns', CLUSTER_SERVICE: 'web', HOSTNAME: 'web-0' };
    const named = (name: string, more: Environment) =>
      resolveOptions({}, { ...env, ...more, CLUSTER_STRATEGY: name });
    expect(named('static', { CLUSTER_HOSTS: 'a:1,b:2' }).strategy).toMatchObject({ name: 'static' });
    expect(named('dns', { CLUSTER_DNS_QUERY: 'web.example' }).strategy).toMatchObject({ name: 'dns' });
    expect(named('statefulset', {}).strategy).toMatchObject({ name: 'statefulset' });
    expect(named('statefulset, gossip', {}).strategy).toMatchObject({ name: 'statefulset-gossip' });
  });

  it('asks for a path if the nodes are in a file', () => {
    expect(problems({}, { CLUSTER_STRATEGY: 'file' })).toEqual([
      '  - file.path: not set, must be the path of a file with the addresses of the nodes (CLUSTER_HOSTS_FILE)',
    ]);
  });

  it('prefers options to variables, and ignores empty variables', () => {
    const env = { CLUSTER_SIZE: '5', CLUSTER_NAME: '' };
    expect(resolveOptions({ size: 3 }, env)).toMatchObject({ size: 3, cluster: 'nest-cluster' });
  });

  it('reports all problems at once, with option, value, rule and variable', () => {
    const options = {
      size: 0,
      recovery: 'never',
      leadership: { leaseMs: 'soon' },
    } as unknown as ClusterOptions;
    expect(problems(options, { CLUSTER_PORT: '10.0.0.1:80' })).toEqual([
      '  - size: 0, must be a whole number from 1 to 4096 (CLUSTER_SIZE)',
      '  - port: "10.0.0.1:80", must be a whole number from 0 to 65535 (CLUSTER_PORT)',
      '  - recovery: "never", must be one of automatic, manual (CLUSTER_RECOVERY)',
      '  - leadership.leaseMs: "soon", must be a whole number from 200 to 3600000 (CLUSTER_LEASE_MS)',
    ]);
  });

  it('reports unknown options with the nearest known name', () => {
    const options = { sise: 3, leadership: { leaseMS: 1 }, store: 7 } as unknown as ClusterOptions;
    expect(problems(options)).toEqual([
      '  - store: 7, must be an object of options',
      '  - sise: 3, must be a known option; did you mean size?',
      '  - leadership.leaseMS: 1, must be a known option; did you mean leadership.leaseMs?',
    ]);
  });

  it('validates relations between options', () => {
    expect(problems({ leadership: { leaseMs: 1_000, renewMs: 500 } })).toEqual([
      '  - leadership.renewMs: 500, must be less than half of leadership.leaseMs, 500 (CLUSTER_RENEW_MS)',
    ]);
    expect(problems({ membership: { probeIntervalMs: 100, probeTimeoutMs: 100 } })).toHaveLength(1);
    expect(problems({ membership: { redialMinMs: 100, redialMaxMs: 50 } })).toHaveLength(1);
  });

  it('includes the problems of the strategy', () => {
    const strategy: StrategyDefinition = {
      name: 'mine',
      problems: () => [{ option: 'mine.port', value: -1, rule: 'a port', variable: 'MINE_PORT' }],
      create: () => ({ name: 'mine', discover: () => Promise.resolve([]) }),
    };
    expect(problems({ strategy, size: 0 })).toEqual([
      '  - size: 0, must be a whole number from 1 to 4096 (CLUSTER_SIZE)',
      '  - mine.port: -1, must be a port (MINE_PORT)',
    ]);
  });

  it('rejects names that look like another one', () => {
    for (const name of ['n\u200b1', 'n 1', '\u202en1']) expect(problems({ name })).toHaveLength(1);
    for (const name of ['n1', 'bestellungen-ä@büro', '注文@東京']) expect(problems({ name })).toEqual([]);
  });

  it.each([statefulSet(), dns(), staticHosts(), hostsFile(), combine(gossip(), dns())])(
    'advises CLUSTER_STRATEGY if $name is in code and lacks its settings',
    (strategy) => {
      expect(problems({ strategy }).at(-1)).toContain('set CLUSTER_STRATEGY in production instead');
    },
  );

  it('does not advise CLUSTER_STRATEGY for a setting that is only wrong', () => {
    expect(problems({ strategy: dns({ query: 'shop', port: -1 }) })).toEqual([
      expect.stringContaining('dns.port: -1'),
    ]);
  });

  it('names the package to install for a missing strategy', () => {
    const found = problems({}, { CLUSTER_STRATEGY: 'kubernetes' });
    // The package may or may not be installed here.
    expect(found.join()).toMatch(/add @nest-cluster\/kubernetes|kubernetes\.selector: not set/);
    expect(problems({}, { CLUSTER_STRATEGY: 'ecs' }).join()).toMatch(
      /add @nest-cluster\/aws .*npm install @aws-sdk\/client-ecs|ecs\.service: not set/,
    );
    expect(problems({}, { CLUSTER_STRATEGY: 'carrier-pigeon' })).toEqual([
      '  - strategy: "carrier-pigeon", must be one of gossip, epmd, dns, statefulset, static, file, kubernetes, ec2, ecs, etcd, nats, postgres, redis, or several of them separated by commas (CLUSTER_STRATEGY)',
    ]);
  });

  describe('W2: without a secret', () => {
    it('binds to loopback only, and explains what to set', () => {
      const [problem] = problems({ bind: '0.0.0.0' });
      expect(problem).toContain('CLUSTER_SECRET');
      expect(problem).toContain('insecure: true');
      for (const bind of ['127.0.0.1', 'localhost', '::1']) expect(problems({ bind })).toEqual([]);
    });

    it('binds to any address with `insecure`, a secret, or certificates', () => {
      expect(problems({ bind: '0.0.0.0', insecure: true })).toEqual([]);
      expect(problems({ bind: '0.0.0.0', secret })).toEqual([]);
      expect(problems({ bind: '0.0.0.0', certificates: { ca: CA, ...NODE } })).toEqual([]);
    });

    it('binds to all addresses by default with a secret', () => {
      expect(['0.0.0.0', '::']).toContain(resolveOptions({ secret }, {}).bind);
    });
  });

  describe('secrets and certificates', () => {
    it('are omitted when the options are printed', () => {
      const options = resolveOptions({ secret }, { CLUSTER_MANAGEMENT_TOKEN: secret });
      expect(options.security).toEqual(keysOf(secret));
      expect(inspect(options, { depth: Infinity })).not.toContain(secret);
      expect(JSON.stringify(options)).not.toContain(secret);
    });

    it('are stretched to keys, so each guess of a weak secret takes tens of milliseconds', () => {
      const hex = 'ab'.repeat(32);
      expect(resolveOptions({ secret: hex }, {}).security).toEqual({ kind: 'psk', secrets: [hex] });
      const begun = process.cpuUsage();
      const { security, admission } = resolveOptions({ secret: 'hunter2' }, {});
      expect(process.cpuUsage(begun).user).toBeGreaterThan(10_000);
      expect(JSON.stringify(security)).not.toContain('hunter2');
      expect(admission).toEqual({ type: 'secret', isShort: true });
    });

    let folder: string;
    beforeAll(() => (folder = mkdtempSync(join(tmpdir(), 'options-'))));
    afterAll(() => rmSync(folder, { recursive: true }));
    const file = (name: string, text: string) => {
      writeFileSync(join(folder, name), text);
      return join(folder, name);
    };

    it('can be read from files', () => {
      const CLUSTER_SECRET_FILE = file('secret', `${'ab'.repeat(32)}\n${'cd'.repeat(32)}\n`);
      expect(resolveOptions({}, { CLUSTER_SECRET_FILE }).security).toEqual(
        keysOf('ab'.repeat(32), 'cd'.repeat(32)),
      );
      const env = {
        CLUSTER_TLS_CA_FILE: file('ca', CA),
        CLUSTER_TLS_CERT_FILE: file('cert', NODE.cert),
        CLUSTER_TLS_KEY_FILE: file('key', NODE.key),
      };
      expect(resolveOptions({}, env).security).toEqual({ kind: 'certificates', ca: CA, ...NODE });
    });

    it('are reported without their value when they are missing, empty, incomplete or conflicting', () => {
      expect(problems({ secret: '' })).toEqual([expect.stringContaining('secret: (hidden)')]);
      expect(problems({}, { CLUSTER_SECRET_FILE: '/not/there' })).toEqual([
        expect.stringMatching(/secret: .*ENOENT.*\(CLUSTER_SECRET_FILE\)/),
      ]);
      expect(problems({}, { CLUSTER_SECRET: secret, CLUSTER_SECRET_FILE: file('other', 'old') })).toEqual([
        expect.stringContaining('not both'),
      ]);
      expect(problems({ certificates: { ca: 'x', cert: 'y', key: 'z' } })).toHaveLength(3);
      expect(problems({ secret: [1] as unknown as string[] })).toHaveLength(1);
      expect(problems({ secret: [`${secret}, x`] })).toEqual([expect.stringContaining('no comma')]);
      expect(() => resolveOptions({}, { CLUSTER_SECRET: '   ' })).toThrow(/secret: .*not blank/);
      expect(problems({ secret, certificates: { ca: CA, ...NODE } })).toHaveLength(1);
      expect(problems({ certificates: { ca: CA } as never })).toHaveLength(1);
    });
  });
});

describe('planeConfig', () => {
  const strategy = (more: Partial<ClusterStrategy> = {}): ClusterStrategy => ({
    name: 'mine',
    discover: () => Promise.resolve([]),
    ...more,
  });
  const config = async (options: ClusterOptions, more?: Partial<ClusterStrategy>, env: Environment = {}) =>
    planeConfig(resolveOptions(options, env), await readFacts(strategy(more), 1_000, NODE_RUNTIME), 0);

  it('uses any free port if discovery announces it, else the default port', async () => {
    expect((await config({})).port).toBe(45_893);
    expect((await config({}, { carriesPort: true })).port).toBe(0);
    expect((await config({ port: 7 }, { carriesPort: true })).port).toBe(7);
  });

  it('takes voters and name from the strategy if no option sets them', async () => {
    const more = { voters: () => ['a', 'b'], identity: () => ({ name: 'a', host: 'a.example' }) };
    expect(await config({}, more)).toMatchObject({ voters: ['a', 'b'], name: 'a', advertise: 'a.example' });
    expect(await config({ name: 'x', advertise: 'y' }, more)).toMatchObject({ name: 'x', advertise: 'y' });
  });

  it('generates unique names from package, process and host', async () => {
    const env = { CLUSTER_NODE_BASENAME: 'web' };
    const first = (await config({}, {}, env)).name;
    const second = (await config({}, {}, env)).name;
    expect(first).toMatch(/^web-[\d-]+@.+/);
    expect(second).not.toBe(first);
  });

  it('advertises a reachable address if all addresses are bound', async () => {
    expect((await config({})).advertise).toBeUndefined();
    expect((await config({ secret })).advertise).toMatch(/./);
    expect((await config({ secret })).advertise).not.toMatch(/^(0\.0\.0\.0|::)$/);
  });

  it("advertises the strategy's address if all addresses are bound", async () => {
    const more = { identity: () => ({ host: '10.7.0.5' }) };
    expect((await config({ secret }, more)).advertise).toBe('10.7.0.5');
    expect((await config({ secret, bind: '10.7.0.6' }, more)).advertise).toBeUndefined();
    expect((await config({ secret, advertise: 'y' }, more)).advertise).toBe('y');
  });

  it('is not a candidate if another provider elects the leader', async () => {
    const provider = { leadsUntil: () => 0 } as unknown as LeadershipProvider;
    for (const leadership of [provider, { provider }])
      expect((await config({ leadership })).leadership.candidate).toBe(false);
  });
});
