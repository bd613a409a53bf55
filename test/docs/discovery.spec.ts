/**
 * Verifies `docs/mesh/discovery.md`: its example compiles and works, and all variables and defaults are listed.
 */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { OptionProblem } from '@nest-cluster/core';
import { ec2Tags, ecsService } from '@nest-cluster/aws';
import { dns, epmd, gossip, hostsFile, staticHosts, statefulSet } from '@nest-cluster/core';
import { InventoryStrategy } from './inventory-strategy.js';

const page = readFile(join(__dirname, '../../docs/mesh/discovery.md'), 'utf8');

describe('docs/mesh/discovery.md', () => {
  it('contains a strategy that compiles and asks its inventory', async () => {
    expect(await page).toContain(await readFile(join(__dirname, 'inventory-strategy.ts'), 'utf8'));
    const server = createServer((request, response) =>
      response.writeHead(request.url === '/nodes' ? 200 : 404, { connection: 'close' }).end('["one:45893"]'),
    ).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const discover = (path: string) =>
      new InventoryStrategy(`${url}${path}`).discover(AbortSignal.timeout(5_000));
    expect(await discover('/nodes')).toEqual(['one:45893']);
    await expect(discover('/elsewhere')).rejects.toThrow('the inventory answered 404');
    server.close();
  });

  const definitions = [
    gossip(),
    staticHosts(),
    hostsFile(),
    statefulSet(),
    dns(),
    epmd(),
    ecsService(),
    ec2Tags(),
  ];

  it.each(definitions.map((definition) => [definition.name, definition] as const))(
    'lists every setting of %s with its variable',
    async (name, definition) => {
      // Environments with only invalid values, and without any. So every setting causes a problem.
      const nonsense = new Proxy<Record<string, string>>({}, { get: () => '?!' });
      const section =
        (await page)
          .replace(/ +/g, ' ')
          .split('\n## ')
          .find((text) => text.startsWith(`${name}\n`)) ?? '';
      const problems = [nonsense, {}].flatMap((env) => definition.problems(env));
      expect(problems.length).toBeGreaterThan(0);
      const documented = problems.filter(({ option, variable }: OptionProblem) =>
        section.includes(`| \`${option.split('.')[1]}\` | \`${variable}\``),
      );
      expect(documented).toEqual(problems);
    },
  );
});
