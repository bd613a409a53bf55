/** The management routes under the access rules of an application: its guards, the read-only token, and the log of changes. */
import { Logger, SetMetadata, UnauthorizedException, UseGuards, type ExecutionContext } from '@nestjs/common';
import { ClusterKeyv } from '@nest-cluster/cache';
import { ClusterBus, ClusterCrons, ClusterEvents, type ManagementActionEvent } from '@nest-cluster/core';
import { ClusterManagementModule } from '@nest-cluster/management';
import { DocumentedApi, send } from '../../support/documented-api.js';
import {
  ADAPTERS,
  startNodes,
  TOKEN,
  type ManagedApp,
  type ManagedNode,
  type NodeSettings,
} from '../../support/management-app.js';
import { answered, time } from '../../support/virtual-nodes.js';

const SECRET = 'a-stored-value';
const READER = { 'x-cluster-token': 'reader' };
const Public = (): ClassDecorator => SetMetadata('isPublic', true);

function requireLogin(app: ManagedApp): void {
  app.useGlobalGuards({
    canActivate(context: ExecutionContext): boolean {
      if (Reflect.getMetadata('isPublic', context.getHandler())) return true;
      const request = context.switchToHttp().getRequest<{ headers: Record<string, string>; user: object }>();
      if (request.headers['authorization'] !== 'Bearer jwt') throw new UnauthorizedException();
      request.user = { sub: 'ada' };
      return true;
    },
  });
}

describe.each(ADAPTERS)('permissions on %s', (adapter) => {
  const nodes: ManagedNode[] = [];

  async function start(settings: Partial<NodeSettings>): Promise<ManagedNode> {
    const [node] = (await startNodes(1, adapter, settings)) as readonly [ManagedNode];
    nodes.push(node);
    return node;
  }
  afterEach(async () => {
    jest.restoreAllMocks();
    for (const node of nodes.splice(0)) await node.close();
  });

  const statusOf = async ({ origin }: ManagedNode, headers: Record<string, string>): Promise<number> =>
    (await send(origin, 'GET', '/cluster', { headers })).status;

  it('applies decorators and hides the Swagger operations, only in the application that asks for it', async () => {
    const canActivate = jest.fn(() => true);
    const open = await start({
      prepare: requireLogin,
      management: { decorators: [Public(), UseGuards({ canActivate })], swagger: false },
    });
    const guarded = await start({ prepare: requireLogin });
    expect([await statusOf(open, {}), await statusOf(open, { authorization: '' })]).toEqual([200, 401]);
    expect(canActivate).toHaveBeenCalledTimes(1);
    expect(open.document.paths).toEqual({});
    expect(guarded.document.paths).toHaveProperty(['/cluster']);
    const warn = jest.spyOn(Logger.prototype, 'warn');
    expect(await statusOf(guarded, {})).toBe(401);
    expect(warn.mock.calls.join()).toContain('decorators: [Public()]');
    expect(await statusOf(guarded, { authorization: 'Bearer jwt' })).toBe(401);
    expect(await statusOf(guarded, { authorization: 'Bearer jwt', 'x-cluster-token': TOKEN })).toBe(200);
  });

  it('lets the read-only token change nothing and see no value, on every route', async () => {
    const { app, store, origin, document } = await start({ management: { readOnlyToken: 'reader' } });
    await store.set('x', SECRET);
    app.get(ClusterBus).join('x', SECRET);
    await answered(
      app.get(ClusterCrons).schedule('x', { name: 'x', at: time.runtime.wall() + 1e6, data: SECRET }),
    );
    const calls = new DocumentedApi(origin, document);
    const [refused, withValues]: [string[], string[]] = [[], []];
    for (const [template, operations] of Object.entries(document.paths)) {
      const path = template.replace('{action}', 'run').replace(/\{\w+\}/g, 'x');
      for (const method of Object.keys(operations).filter(() => path !== '/cluster/events')) {
        const { status, text } = await calls.call(method.toUpperCase(), path, { headers: READER });
        expect([path, text.includes(SECRET)]).toEqual([path, false]);
        if (method !== 'get') expect([method, path, status]).toEqual([method, path, 403]);
        else if (status === 403) refused.push(path.slice('/cluster/'.length));
        else if ((await calls.call('GET', path)).text.includes(SECRET)) withValues.push(path);
      }
    }
    expect(refused.sort()).toEqual([
      'export',
      'import',
      'keys/x',
      'losses',
      'partitions/dropped',
      'partitions/x/changes',
    ]);
    expect(withValues.sort()).toEqual(['/cluster/groups/x', '/cluster/schedules']);
    expect((await send(origin, 'HEAD', '/cluster/keys/x', { headers: READER })).status).toBe(403);
    expect(store.peek('x')).toBe(SECRET);
  });

  it('hides the ids of sessions of version 0.1 from the read-only token, also in a search', async () => {
    const { store, origin } = await start({ management: { readOnlyToken: 'reader' } });
    await store.set(`session:${SECRET}`, '{"cookie":{}}');
    const list = async (query: string, headers = READER): Promise<unknown> =>
      (await fetch(`${origin}/cluster/keys?${query}`, { headers })).json();
    const masked = { keys: [expect.stringMatching(/^session:#[0-9a-f]{16}$/)], total: 1 };
    expect(await list('')).toMatchObject(masked);
    expect(await list('prefix=session:&separators=:')).toMatchObject(masked);
    expect(await list('prefix=session:a')).toMatchObject({ total: 0 });
    expect(await list('', { 'x-cluster-token': TOKEN })).toMatchObject({ keys: [`session:${SECRET}`] });
  });

  it('keeps the id of a session that an operator deletes out of the log and the history', async () => {
    const { store, origin } = await start({ management: { readOnlyToken: 'reader' } });
    await store.set(`session:${SECRET}`, '{"cookie":{}}');
    const log = jest.spyOn(Logger.prototype, 'log');
    await answered(
      send(origin, 'DELETE', `/cluster/keys/session:${SECRET}`, { headers: { 'x-cluster-token': TOKEN } }),
    );
    const history = await answered(send(origin, 'GET', '/cluster/history', { headers: READER }));
    for (const text of [history.text, log.mock.calls.join()]) {
      expect(text).toMatch(/key\.delete.*session:#[0-9a-f]{16}/);
      expect(text).not.toContain(SECRET);
    }
  });

  it.each([
    ['cache:', true],
    ['session:', false],
    ['nest-cluster:session:', false],
  ])(
    'hides the events of %s from the read-only token, also when it resumes; the other sees them: %s',
    async (prefix, isShown) => {
      const { store, origin } = await start({ management: { readOnlyToken: 'reader' } });
      const follow = (headers: Record<string, string>): Promise<Response> =>
        fetch(`${origin}/cluster/events`, { headers });
      const readWrite = async ({ body }: Response): Promise<string> => {
        let text = '';
        for await (const chunk of body ?? [])
          if (/"storeWritten".*\n\n/.test((text += Buffer.from(chunk).toString()))) return text;
        throw new Error('the stream has ended');
      };
      const [full, reader] = [await follow({ 'x-cluster-token': TOKEN }), await follow(READER)];
      // The key of such a session has only a hash of its id.
      await store.set(prefix + (prefix.startsWith('nest-') ? 'hash' : SECRET), SECRET);
      const text = await readWrite(full);
      expect(text.includes(SECRET)).toBe(isShown);
      expect(await readWrite(reader)).not.toContain(SECRET);
      expect(
        await readWrite(await follow({ ...READER, 'last-event-id': /id: (.*)/.exec(text)?.[1] ?? '' })),
      ).not.toContain(SECRET);
    },
  );

  it.each(['cache:', 'pages/'])(
    'hides the keys of the cache %s from the read-only token, in lists, searches and events',
    async (prefix) => {
      const { store, origin } = await start({ management: { readOnlyToken: 'reader' } });
      const full = { 'x-cluster-token': TOKEN };
      const read = async (path: string, headers = READER): Promise<string> =>
        (await answered(send(origin, 'GET', `/cluster/${path}`, { headers }))).text;
      // Node cancels a body without a reader when it collects the response.
      const chunks = (await fetch(`${origin}/cluster/events`, { headers: READER })).body?.values();
      await new ClusterKeyv(store, { prefix }).set(`${SECRET}:user`, 'ada');
      expect(await read('keys', full)).toContain(SECRET);
      expect(JSON.parse(await read(`keys?prefix=${prefix}a`))).toMatchObject({ total: 0 });
      const lists = [await read('keys'), await read(`keys?prefix=${prefix}&separators=:`)];
      await answered(send(origin, 'DELETE', `/cluster/keys/${prefix}${SECRET}:user`, { headers: full }));
      let events = '';
      for await (const chunk of chunks ?? [])
        if (/"key\.delete".*\n\n/.test((events += Buffer.from(chunk).toString()))) break;
      for (const text of [...lists, events, await read('history')]) {
        expect(text).toContain(`${prefix}#`);
        expect(text).not.toContain(SECRET);
      }
    },
  );

  it('logs and emits each change and export, with its target and caller', async () => {
    const { app, origin } = await start({ prepare: requireLogin });
    const events: ManagementActionEvent[] = [];
    app.get(ClusterEvents).subscribe('managementAction', (event) => void events.push(event));
    await answered(app.get(ClusterCrons).schedule('mail', { name: 'x', at: time.runtime.wall() + 1e6 }));
    const log = jest.spyOn(Logger.prototype, 'log');
    const headers = { authorization: 'Bearer jwt', 'x-cluster-token': TOKEN };
    const call = async (method: string, path: string, body?: object): Promise<string> =>
      (await answered(send(origin, method, `/cluster${path}`, { headers, ...body }))).text;
    await call('PUT', '/keys/a%0Ab', { json: SECRET });
    await call('GET', '/keys');
    const raw = await call('GET', '/export');
    await call('DELETE', '/keys/a%0Ab');
    await call('POST', '/import?dryRun=true', { raw });
    await call('POST', '/import?prefix=a', { raw });
    await call('DELETE', '/keys?all=true');
    await call('POST', '/schedules/mail%2Fx/pause');
    await call('PUT', '', { json: { recovery: 'manual' } });
    await call('GET', '/partitions/dropped');
    await call('DELETE', '/locks/free?fencingToken=1');
    await call('POST', '/nodes/n1@test/join');
    await call('DELETE', '/nodes/n1@test?mode=halt');
    await call('DELETE', '/leader');
    expect(events.map(({ action, target, error }) => [action, target, error])).toEqual([
      ['key.write', 'a\nb', null],
      ['store.export', '*', null],
      ['key.delete', 'a\nb', null],
      ['store.import', 'a*', null],
      ['store.clear', '*', null],
      ['schedule.pause', 'mail/x', null],
      ['recovery.set', 'manual', null],
      ['partition.export', 'dropped', null],
      ['lock.release', 'free', 'NOT_FOUND'],
      ['node.join', 'n1@test', null],
      ['node.halt', 'n1@test', 'CONFLICT'],
      ['leader.stepDown', 'n1@test', null],
    ]);
    expect(events[3]).toMatchObject({
      caller: { user: 'ada', address: '127.0.0.1' },
      details: { written: 1 },
    });
    expect(log.mock.calls.join()).toContain('key.write "a\\nb" by "ada" from 127.0.0.1');
    expect(JSON.stringify([events, log.mock.calls])).not.toMatch(new RegExp(`${SECRET}|${TOKEN}`));
  });
});

it('refuses settings that would not protect what they promise', async () => {
  const start = (management: NodeSettings['management']): Promise<unknown> =>
    startNodes(1, 'express', { management });
  await expect(start({ readOnlyToken: TOKEN })).rejects.toThrow('two different ones');
  await expect(
    start({ readOnlyToken: 'reader', token: false, guards: [{ canActivate: () => true }] }),
  ).rejects.toThrow('needs a token');
  expect(() => ClusterManagementModule.forRoot({ decorators: [Public as ClassDecorator] })).toThrow(
    'parentheses',
  );
});
