import { connect as connectTls, createServer as createTlsServer } from 'node:tls';
import type { AddressInfo } from 'node:net';
import type { Address } from '@nest-cluster/protocol';
import { CA, NODE, OTHER_CA, STRANGER } from './certificates.fixture.js';
import { link, TestPeers, type TestPeer } from './peer.fixture.js';
import { until } from '../../support/until.fixture.js';
import type { LinkSecurity } from '../../backend/transport.js';

const peers = new TestPeers();
afterEach(() => peers.close());

const psk = (...secrets: string[]): LinkSecurity => ({ kind: 'psk', secrets });
const certificates = (own: { cert: string; key: string }, ca: string): LinkSecurity => ({
  kind: 'certificates',
  ca,
  ...own,
});

/** Dials, and waits until both sides have reported the failure. */
async function refusal(dialler: TestPeer, other: TestPeer): Promise<void> {
  dialler.dial(other);
  await until(() => dialler.failures.length === 1, 'the dial has failed');
  await until(() => other.rejections.length > 0, 'the other has counted it');
  expect(dialler.dialFailures).toEqual(['rejected']);
  expect([dialler.log, other.log]).toEqual([[], []]);
}

describe('authentication by secret (W1)', () => {
  it('reports different secrets as an unknown key, on both sides (W3)', async () => {
    const a = await peers.start({ name: 'a', security: psk('one') });
    const b = await peers.start({ name: 'b', security: psk('two') });
    await refusal(a, b);
    expect([a.reasons, b.reasons]).toEqual([['unknownKey'], ['unknownKey']]);
    expect(a.rejections[0]?.detail).toContain(`${b.address} does not know any key of this node`);
    expect(b.rejections[0]?.detail).toMatch(/127\.0\.0\.1:\d+ has an unknown key/);
  });

  it('reports the secret of another cluster as such', async () => {
    const a = await peers.start({ name: 'a', cluster: 'shop', security: psk('one') });
    const b = await peers.start({ name: 'b', cluster: 'bank', security: psk('one') });
    await refusal(a, b);
    expect([a.reasons, b.reasons]).toEqual([['unknownKey'], ['otherCluster']]);
  });

  it.each<[string[], string[]]>([
    [['old'], ['new', 'old']],
    [['new', 'old'], ['old']],
    [
      ['new', 'old'],
      ['new', 'old'],
    ],
    [
      ['new', 'old'],
      ['old', 'new'],
    ],
    [['new'], ['old', 'new']],
    [['new', 'old'], ['new']],
    [
      ['a', 'b', 'c'],
      ['x', 'y', 'c'],
    ],
  ])('links old and new nodes during a rotation: %j dials %j (W3)', async (ours, theirs) => {
    const a = await peers.start({ name: 'a', security: psk(...ours) });
    const b = await peers.start({ name: 'b', security: psk(...theirs) });
    await link(a, b);
    expect([a.failures, a.rejections]).toEqual([[], []]);
  });

  it('does not accept a certificate instead, not even a trusted one', async () => {
    const server = createTlsServer({ ...NODE, ca: CA }, () => undefined);
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const a = await peers.start({ security: psk('one') });
    const { port } = server.address() as AddressInfo;
    a.transport.dial(`127.0.0.1:${port}` as Address);
    await until(() => a.failures.length === 1, 'the dial has failed');
    expect(a.dialFailures).toEqual(['rejected']);
    expect(a.reasons).toEqual(['certificate']);
    expect(a.rejections[0]?.detail).toContain('instead of the secret');
    await new Promise((resolve) => server.close(resolve));
  });

  it('reports a dial to the node itself', async () => {
    const a = await peers.start({ security: psk('one') });
    a.dial(a);
    await until(() => a.failures.length === 1, 'it has failed');
    expect([a.dialFailures, a.reasons]).toEqual([['self'], []]);
  });

  it('throws when the list of secrets is empty', async () => {
    await expect(peers.start({ security: psk() })).rejects.toMatchObject({ code: 'CLUSTER_OPTIONS_INVALID' });
  });

  it('rejects a client without a secret', async () => {
    const a = await peers.start({ security: psk('one') });
    const client = connectTls({ host: '127.0.0.1', port: a.port, rejectUnauthorized: false });
    const closed = new Promise((resolve) => client.once('close', resolve));
    client.on('error', () => undefined);
    await closed;
    await until(() => a.rejections.length === 1, 'it is counted');
    expect(a.reasons).toEqual(['tls']);
  });

  it('reports plain text when only one side has a secret', async () => {
    const a = await peers.start({ name: 'a', security: psk('one') });
    const b = await peers.start({ name: 'b' });
    b.dial(a);
    await until(() => a.rejections.length === 1, 'a has counted it');
    expect(a.reasons).toEqual(['plainText']);
    a.dial(b);
    await until(() => b.rejections.length > 0 && a.failures.length === 1, 'b has counted it');
    expect(b.reasons).toEqual(['tls']);
    expect(b.rejections[0]?.detail).toContain('speaks TLS');
    expect([a.log, b.log]).toEqual([[], []]);
  });
});

describe('authentication by certificates (W1)', () => {
  it('throws when a certificate cannot be read', async () => {
    const security = certificates({ cert: 'none', key: 'none' }, CA);
    await expect(peers.start({ security })).rejects.toMatchObject({ code: 'CLUSTER_OPTIONS_INVALID' });
  });

  it('links nodes with certificates of one authority', async () => {
    const a = await peers.start({ name: 'a', security: certificates(NODE, CA) });
    const b = await peers.start({ name: 'b', security: certificates(NODE, CA) });
    await link(a, b);
    a.say(b, 'hello');
    await until(() => b.frames.length === 1, 'it is heard');
    expect([...a.rejections, ...b.rejections]).toEqual([]);
  });

  it('rejects a dialler with a certificate of another authority', async () => {
    const a = await peers.start({ name: 'a', security: certificates(STRANGER, CA) });
    const b = await peers.start({ name: 'b', security: certificates(NODE, CA) });
    await refusal(a, b);
    expect([a.reasons, b.reasons]).toEqual([['certificate'], ['certificate']]);
  });

  it('rejects a server with a certificate of another authority', async () => {
    const a = await peers.start({ name: 'a', security: certificates(NODE, CA) });
    const b = await peers.start({ name: 'b', security: certificates(STRANGER, OTHER_CA) });
    a.dial(b);
    await until(() => a.failures.length === 1, 'the dial has failed');
    expect([a.dialFailures, a.reasons]).toEqual([['rejected'], ['certificate']]);
    expect([a.log, b.log]).toEqual([[], []]);
  });

  it('rejects a client without a certificate', async () => {
    const a = await peers.start({ security: certificates(NODE, CA) });
    const client = connectTls({ host: '127.0.0.1', port: a.port, rejectUnauthorized: false });
    const closed = new Promise((resolve) => client.once('close', resolve));
    client.on('error', () => undefined);
    await closed;
    await until(() => a.rejections.length === 1, 'it is counted');
    expect(a.reasons).toEqual(['certificate']);
  });
});
