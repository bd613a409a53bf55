import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Controller, Get, Module, Session, type CanActivate } from '@nestjs/common';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { MemoryEngine } from '@nest-cluster/testing';
import { ADAPTERS, ManagedNode, MemoryDiscovery, TOKEN } from '../support/management-app.js';
import { answered, time } from '../support/virtual-nodes.js';
import { useSessions } from './sessions-example.js';
import { useSessions as useFastifySessions } from './sessions-fastify-example.js';

const SECRET = 'the secret of this test, and of no other';

interface GuardedRequest {
  readonly session: { readonly visits?: number };
  readonly headers: { readonly cookie: string };
  /** Only Fastify parses them here. */
  readonly cookies?: { readonly sso?: string };
}

@Controller()
class Visits {
  @Get('visits')
  count(@Session() session: { visits?: number }) {
    session.visits = (session.visits ?? 0) + 1;
    return session.visits;
  }
}

@Module({ controllers: [Visits] })
class Shop {}

it('shows the code for Fastify that is tested here', () => {
  const code = readFileSync(join(__dirname, 'sessions-fastify-example.ts'), 'utf8');
  expect(readFileSync(join(__dirname, '../../docs/guides/sessions.md'), 'utf8')).toContain(code);
});

const SETUPS = ADAPTERS.flatMap((adapter) => [[adapter, 'a mesh'] as const, [adapter, 'an engine'] as const]);

it.each(SETUPS)(
  'with %s on %s, a user opens the dashboard in an outage, and keeps the session',
  async (adapter, backend) => {
    const place = new MemoryDiscovery();
    const engine = backend === 'an engine' ? new MemoryEngine({ runtime: time.runtime }) : undefined;
    let seen: unknown;
    const guard: CanActivate = {
      canActivate(context) {
        const {
          session,
          headers,
          cookies = { sso: 'ada' },
        } = context.switchToHttp().getRequest<GuardedRequest>();
        seen = {
          visits: session.visits,
          hasOtherCookie: headers.cookie.includes('sso=ada') && cookies.sso === 'ada',
        };
        return true;
      },
    };
    const start = (index: number) =>
      ManagedNode.start({
        name: `n${index}@test`,
        size: 2,
        place,
        adapter,
        cluster: engine ? { engine } : { bind: `10.0.0.${index}`, insecure: true },
        management: { path: 'ops', guards: [guard] },
        imports: [{ module: Shop }],
        prepare: (app) => {
          app.setGlobalPrefix('api');
          return adapter === 'express'
            ? useSessions(app, SECRET)
            : useFastifySessions(app as NestFastifyApplication, SECRET);
        },
      });
    const connect = (isReachable: boolean): void => {
      if (engine) for (const connection of engine.connections) connection.isReachable = isReachable;
      else if (isReachable) place.network.mend();
      else place.network.cut('10.0.0.1', '10.0.0.2');
    };
    const nodes = await Promise.all([start(1), start(2)]);
    const [node] = nodes;
    const visit = (path: string, cookie = '') =>
      answered(fetch(`${node.origin}/api${path}`, { headers: { cookie, authorization: `Bearer ${TOKEN}` } }));
    try {
      for (const each of nodes) await each.settled();
      const first = await visit('/visits');
      expect(await first.json()).toBe(1);
      const cookie = `sso=ada; ${first.headers.getSetCookie()[0]?.split(';')[0]}`;
      await (await visit('/ops/nodes', cookie)).text();
      expect(seen).toEqual({ visits: 1, hasOtherCookie: true });

      connect(false);
      // The first call comes before the node has noticed the outage. A leader can then still read, but not write.
      for (const path of ['/ops/nodes?past=true', '/ops/ui', '/ops']) {
        const response = await visit(path, cookie);
        await response.text();
        expect([path, response.status]).toEqual([path, 200]);
        await time.eventually(
          'the node has noticed it',
          () => node.cluster.state === (engine ? 'yellow' : 'red'),
        );
      }
      expect((await visit('/visits', cookie)).status).toBe(503);
      expect((await visit('/ops/nodes', cookie)).headers.getSetCookie()).toEqual([]);
      expect(seen).toEqual({ visits: undefined, hasOtherCookie: true });
      const stranger = await answered(fetch(`${node.origin}/api/ops`, { headers: { cookie } }));
      expect([stranger.status, stranger.headers.getSetCookie()]).toEqual([401, []]);

      connect(true);
      for (const each of nodes) await each.settled();
      expect(await (await visit('/visits', cookie)).json()).toBe(2);
      await (await visit('/ops/nodes', cookie)).text();
      expect(seen).toEqual({ visits: 2, hasOtherCookie: true });
    } finally {
      for (const each of nodes) await each.close();
    }
  },
);
