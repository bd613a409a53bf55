/**
 * The settings in `docs/deploy/platforms.md` find the nodes, if DNS answers as on the platform. Skipped without Debian's
 * package `nsd`, but never in CI.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Environment, StrategyDefinition } from '@nest-cluster/core';
import { resolveOptions } from '@nest-cluster/core/internal';
import { DnsServer, hasDnsServer } from '../../support/dns-server.js';

const page = readFileSync(join(__dirname, '../../../docs/deploy/platforms.md'), 'utf8');
const suite = hasDnsServer || process.env['CI'] === 'true' ? describe : describe.skip;

/** The variables in the row of a platform, with `shop` for each placeholder. */
function rowOf(platform: string): Environment {
  const row = page.split('\n').find((line) => line.startsWith(`| ${platform} `)) ?? '';
  const pairs = [...row.matchAll(/`(CLUSTER_\w+)=([^`]+)`/g)];
  return Object.fromEntries(
    pairs.map(([, name = '', value = '']) => [name, value.replace(/<.*?>/g, 'shop')]),
  );
}

/** The variables in the example for Nomad, with the values that Nomad gives to this task. */
function nomadVariables(): Environment {
  const given: Environment = {
    NOMAD_IP_cluster: '10.0.0.7',
    NOMAD_PORT_cluster: '23456',
    NOMAD_PORT_data: '30001',
  };
  const pairs = [...page.matchAll(/^ {2}(CLUSTER_\w+) += "(.*)"$/gm)];
  return Object.fromEntries(
    pairs.map(([, name = '', value = '']) => [
      name,
      value.replace(/\$\{(.*?)\}/, (_, key: string) => given[key] ?? ''),
    ]),
  );
}

it('the page shows code that is compiled here', () => {
  const code = readFileSync(join(__dirname, '../../docs/pm2-example.ts'), 'utf8');
  expect(page).toContain(`\`\`\`ts\n${code}\`\`\``);
});

suite('the settings in docs/deploy/platforms.md', () => {
  let server: DnsServer;
  beforeAll(async () => (server = await DnsServer.start('.')));
  afterAll(() => server?.close());

  const discover = async (variables: Environment): Promise<readonly string[]> => {
    const env = {
      ...variables,
      CLUSTER_SECRET: 'a secret of the tests',
      CLUSTER_DNS_SERVERS: server.address,
    };
    const strategy = resolveOptions({}, env).strategy as StrategyDefinition;
    return strategy.create(env).discover(AbortSignal.timeout(10_000));
  };
  const addresses = ['10.0.0.7:45893', '10.0.0.8:45893'];

  it.each([
    ['Docker Compose', 'shop.shop_default', 'A', ['10.0.0.7', '10.0.0.8'], addresses],
    ['Docker Swarm', 'tasks.shop', 'A', ['10.0.0.7', '10.0.0.8'], addresses],
    ['Render', 'shop-discovery', 'A', ['10.0.0.7', '10.0.0.8'], addresses],
    ['Amazon ECS with Cloud Map', 'shop.shop', 'A', ['10.0.0.7', '10.0.0.8'], addresses],
    [
      'Fly.io',
      'shop.internal',
      'AAAA',
      ['fdaa:0:18:a7b:7d:0:1:2', 'fdaa:0:18:a7b:7d:0:2:2'],
      ['[fdaa:0:18:a7b:7d:0:1:2]:45893', '[fdaa:0:18:a7b:7d:0:2:2]:45893'],
    ],
  ])('find the nodes with %s', async (platform, name, type, values, expected) => {
    await server.publish(...values.map((value) => `${name}. ${type} ${value}`));
    expect([...(await discover(rowOf(platform)))].sort()).toEqual(expected);
  });

  it('find the nodes with Nomad and Consul, at the ports that Nomad has chosen', async () => {
    await server.publish(
      'shop.service.consul. SRV 1 1 23456 0a000007.addr.dc1.consul.',
      'shop.service.consul. SRV 1 1 27001 0a000008.addr.dc1.consul.',
      '0a000007.addr.dc1.consul. A 10.0.0.7',
      '0a000008.addr.dc1.consul. A 10.0.0.8',
    );
    const variables = nomadVariables();
    expect([...(await discover(variables))].sort()).toEqual(['10.0.0.7:23456', '10.0.0.8:27001']);
    expect(variables).toMatchObject({ CLUSTER_ADVERTISE: '10.0.0.7', CLUSTER_PORT: '23456' });
  });
});
