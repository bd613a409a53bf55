/** Hosts that only an IPv6 network connects. */
import { randomBytes } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Lan, type Heard } from '../../support/lan.js';
import { until } from '../../support/until.js';

const PORT = 45_893;

describe('two hosts that only an IPv6 network connects', () => {
  let lan: Lan;
  let folder: string;
  beforeEach(async () => {
    lan = new Lan(2);
    folder = await mkdtemp(join(tmpdir(), 'hosts-'));
  });
  afterEach(async () => {
    await lan.close();
    await rm(folder, { recursive: true });
  });

  const environment = (more: Readonly<Record<string, string>>): Record<string, string> => ({
    CLUSTER_NAME: 'hosts',
    CLUSTER_SECRET: randomBytes(16).toString('hex'),
    CLUSTER_SIZE: '2',
    CLUSTER_DISCOVERY_INTERVAL_MS: '1000',
    ...more,
  });

  /** The address of n2 that n1 knows in the end. */
  async function form(strategy: string, port: number): Promise<string | undefined> {
    const hosts = [1, 2].map((host) => `[${lan.ipv6Of(host)}]:${port}`);
    const path = join(folder, strategy);
    await writeFile(path, hosts.join('\n'));
    const env = environment({
      CLUSTER_NAME: strategy,
      CLUSTER_STRATEGY: strategy,
      CLUSTER_HOSTS: hosts.join(','),
      CLUSTER_HOSTS_FILE: path,
      CLUSTER_PORT: String(port),
    });
    const nodes = [1, 2].map((host) => lan.start(host, `n${host}@host`, env));
    for (const node of nodes) await node.hears('that all is green', 0, ({ state }) => state === 'green');
    const isListed = ({ node, address }: Heard) => node === 'n2@host' && address === hosts[1];
    return (await nodes[0]?.hears('that n2 has an address in the list', 0, isListed))?.address;
  }

  it('form a cluster, although each also has an IPv4 network of its own', async () => {
    lan.useIpv6(true);
    // With `file`, a node first advertises its other address, as it does with `dns`.
    const found = await Promise.all([form('static', PORT), form('file', PORT + 10)]);
    expect(found).toEqual([`[${lan.ipv6Of(2)}]:${PORT}`, `[${lan.ipv6Of(2)}]:${PORT + 10}`]);
  });

  it('log that gossip cannot use this network, with a remedy', async () => {
    lan.useIpv6(false);
    const node = lan.start(1, 'n1@host', environment({}));
    const note = 'the network only supports IPv6, which gossip cannot use; use staticHosts() or dns()';
    await until('it is logged', () => node.log.some((line) => line.includes(note)));
  });
});
