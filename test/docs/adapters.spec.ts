/** The examples in the READMEs of the adapters compile and work. Some packages of Nest are replaced by stubs. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ClusterBus } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { buildSchema, parse, subscribe, type ExecutionResult } from 'graphql';
import { AppModule as GraphqlApp, CommentsResolver } from './graphql-example.js';
import { AppModule as LocksApp } from './locks-example.js';
import { LocksStorage } from './stubs/nestjs-locks.js';

it.each(['socket-io', 'graphql', 'locks'])('the README of %s shows code that is compiled here', (name) => {
  const readme = readFileSync(join(__dirname, `../../libs/${name}/README.md`), 'utf8');
  const code = readFileSync(join(__dirname, `${name}-example.ts`), 'utf8');
  const shown = code.replace(/'\.\/stubs\/nestjs-(\w+)\.js'/, "'@nestjs/$1'");
  expect(readme).toContain(`${shown}\`\`\``);
});

it('a GraphQL subscription receives what is published on other nodes, also after one of them has stopped', async () => {
  const cluster = await ClusterTestingModule.start({ time: 'virtual', application: GraphqlApp });
  try {
    const [first, second, third] = cluster.nodes;
    const resolverOf = (node = first) => node?.get(CommentsResolver) as CommentsResolver;
    await cluster.eventually('all know the topic', () =>
      cluster.nodes.every((node) => node.get(ClusterBus).handlersOf('graphql').length === 3),
    );
    const schema = buildSchema('type Query { none: String } type Subscription { commentAdded: String }');
    const events = (await subscribe({
      schema,
      document: parse('subscription { commentAdded }'),
      rootValue: { commentAdded: () => resolverOf().commentAdded() },
    })) as AsyncGenerator<ExecutionResult>;
    for (const node of [first, second, third]) {
      const next = events.next();
      await resolverOf(node).addComment(`from ${node?.name}`);
      await expect(next).resolves.toEqual({
        value: { data: { commentAdded: `from ${node?.name}` } },
        done: false,
      });
    }
    await second?.stop();
    const next = events.next();
    await resolverOf(third).addComment('after');
    await expect(next).resolves.toMatchObject({ value: { data: { commentAdded: 'after' } } });
    await events.return(undefined);
  } finally {
    await cluster.close();
  }
});

it('the lock store registers itself, and excludes other nodes', async () => {
  const cluster = await ClusterTestingModule.start({ time: 'virtual', application: LocksApp });
  try {
    const results = await Promise.all(
      cluster.nodes.map(async (node) =>
        node.get(LocksStorage).source?.acquire('invoices', node.name, 60_000),
      ),
    );
    expect(results.filter((result) => result?.acquired)).toHaveLength(1);
  } finally {
    await cluster.close();
  }
});
