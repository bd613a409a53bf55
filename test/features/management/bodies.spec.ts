/**
 * Bodies of management requests: none is read before the client is authorized, and slow, large and deep ones
 * cost little.
 */
import { Body, Controller, Injectable, Module, Post, type CanActivate } from '@nestjs/common';
import { DocumentedApi, send } from '../../support/documented-api.js';
import { ADAPTERS, startNodes, type ManagedNode } from '../../support/management-app.js';
import { RawRequest } from '../../support/raw-request.js';
import { until } from '../../support/until.js';

const VALUE_BYTES_MAX = 2 * 1024 * 1024 + 1_024;
const PUT = 'PUT /cluster/keys/x';
const WRONG = { authorization: 'Bearer wrong', 'content-type': 'application/json' };

@Injectable()
class DenyAll implements CanActivate {
  canActivate(): boolean {
    return false;
  }
}

@Controller('echo')
class EchoController {
  @Post()
  echo(@Body() body: unknown): unknown {
    return body;
  }
}

@Module({ controllers: [EchoController] })
class EchoModule {}

describe.each(ADAPTERS)('bodies on %s', (adapter) => {
  let node: ManagedNode;
  let calls: DocumentedApi;
  const raw: RawRequest[] = [];

  beforeAll(async () => {
    [node] = (await startNodes(1, adapter, { imports: [{ module: EchoModule }] })) as readonly [ManagedNode];
    calls = new DocumentedApi(node.origin, node.document);
  });
  afterAll(() => node.close());
  afterEach(() => {
    for (const call of raw.splice(0)) call.close();
  });

  function begin(...args: Parameters<typeof RawRequest.withBody>): RawRequest {
    const call = RawRequest.withBody(...args);
    raw.push(call);
    return call;
  }
  const answered = (call: RawRequest) => until('it is answered', () => call.status > 0 && call.status);

  it.each([PUT, 'PUT /cluster', 'POST /cluster/nodes/n1@test/join', 'DELETE /cluster/nope'])(
    'are not awaited without the token: %s',
    async (line) => {
      const call = begin(node.origin, line, 1_000, '{"recovery":', 'wrong');
      await expect(answered(call)).resolves.toBe(401);
    },
  );

  it('are not awaited, independent of the case of the path', async () => {
    const call = begin(node.origin, 'PUT /CLUSTER/keys/x', 1_000, '{', 'wrong');
    // Fastify does not have this route.
    await expect(answered(call)).resolves.toBe(adapter === 'express' ? 401 : 404);
  });

  it('are not awaited if the application rejects the client', async () => {
    const management = { token: false, guards: [DenyAll] } as const;
    const [guarded] = (await startNodes(1, adapter, { management })) as readonly [ManagedNode];
    const call = begin(guarded.origin, PUT, 1_000, '{');
    await expect(answered(call)).resolves.toBe(403);
    call.close();
    await guarded.close();
  });

  it('that are rejected one after the other do not affect later requests on their connection', async () => {
    const warnings: Error[] = [];
    const note = (warning: Error) => void warnings.push(warning);
    process.on('warning', note);
    const raw = Buffer.alloc(300_000, '[');
    for (let round = 0; round < 30; round++)
      expect((await send(node.origin, 'PUT', '/cluster/keys/x', { raw, headers: WRONG })).status).toBe(401);
    process.off('warning', note);
    expect(warnings).toEqual([]);
  });

  it('are rejected as too large before they arrive', async () => {
    const call = begin(node.origin, PUT, VALUE_BYTES_MAX + 1, '');
    await expect(answered(call)).resolves.toBe(413);
  });

  it('may be chunked, up to the same size', async () => {
    const chunked = { 'transfer-encoding': 'chunked', 'content-type': 'application/json' };
    const put = (text: string) => {
      const call = RawRequest.open(
        node.origin,
        PUT,
        Object.entries(chunked).map(([name, is]) => `${name}: ${is}`),
      );
      raw.push(call);
      call.write(`${text.length.toString(16)}\r\n${text}\r\n0\r\n\r\n`);
      return answered(call);
    };
    await expect(put('{"a":[1]}')).resolves.toBe(200);
    await expect(node.store.get('x')).resolves.toEqual({ a: [1] });
    await expect(put(`"${'x'.repeat(VALUE_BYTES_MAX)}"`)).resolves.toBe(413);
  });

  it('may have 64 levels', async () => {
    const put = (levels: number) =>
      calls.call('PUT', '/cluster/keys/x', {
        raw: '['.repeat(levels) + ']'.repeat(levels),
        headers: { 'content-type': 'application/json' },
      });
    expect((await put(64)).status).toBe(200);
    expect((await put(65)).body).toEqual({
      statusCode: 400,
      code: 'BAD_REQUEST',
      message: 'the body has more than 64 levels',
    });
  });

  it.each(['gzip', 'br', 'x-gzip, gzip'])('are rejected if they are encoded: %s', async (encoding) => {
    const { status, body } = await calls.call('PUT', '/cluster/keys/x', {
      json: 1,
      headers: { 'content-encoding': encoding },
    });
    expect([status, body['code']]).toEqual([415, 'UNSUPPORTED_MEDIA_TYPE']);
    expect(body['message']).toContain(encoding);
  });

  it('are rejected by calls without a body, without any effect', async () => {
    await node.store.set('kept', 1);
    const json = { prefix: 'tmp' };
    for (const [method, path] of [
      ['DELETE', '/cluster/keys?all=true'],
      ['DELETE', '/cluster/keys/kept'],
      ['DELETE', '/cluster/leader'],
      ['GET', '/cluster/keys'],
    ] as const)
      expect((await calls.call(method, path, { json })).body['message']).toBe('this call takes no body');
    expect(node.store.has('kept')).toBe(true);
  });

  it("of the application's own routes are parsed as usual", async () => {
    const { status, body } = await send(node.origin, 'POST', '/echo', { json: { a: 1 } });
    expect([status, body]).toEqual([201, { a: 1 }]);
  });
});
