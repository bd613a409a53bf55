/** NATS as people run it: few rights, accounts with limits, leaf nodes and credentials that expire. */
import { connect, jwtAuthenticator, nkeys } from '@nats-io/transport-node';
import { natsStore } from '@nest-cluster/nats';
import { freePort } from '../../support/free-port.js';
import { until } from '../../support/until.js';
import { documented } from '../../system/engines/documented.js';
import { byNats, SHORT_LEASE } from '../../system/engines/engines.js';
import { addressOf, ask, describeNats, startNatsWith } from '../../system/engines/nats-server.js';
import { Scope, useEverything, works } from '../../system/engines/nodes.js';
import { ServiceAddress } from '../../system/engines/service-address.js';

const JETSTREAM = 'jetstream { store_dir: js }';
const LOGIN = { user: 'shop', password: 'shop' };

type Keys = ReturnType<typeof nkeys.createUser>;

function jwtOf(subject: Keys, issuer: Keys, nats: object, exp?: number): string {
  const claims = {
    sub: subject.getPublicKey(),
    iss: issuer.getPublicKey(),
    exp,
    nats: { version: 2, ...nats },
  };
  const signed = [{ typ: 'JWT', alg: 'ed25519-nkey' }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.');
  return `${signed}.${Buffer.from(issuer.sign(Uint8Array.from(Buffer.from(signed)))).toString('base64url')}`;
}

describeNats('NATS in operation', () => {
  const scope = Scope.ofEachTest();
  const serve = async (...lines: readonly string[]) => [
    addressOf(scope.own(await startNatsWith(lines.join('\n')))),
  ];

  it('needs only the documented rights, and names a missing one', async () => {
    const users = documented('publish: [').map(
      (rights, index) => `{ user: u${index}, password: p, permissions: { ${rights} } }`,
    );
    const servers = await serve(JETSTREAM, `authorization { users: [${users.join(',')}] }`);
    const as = (user: string) => ({ servers, user, password: 'p' });
    await useEverything(await scope.node({ ...byNats(as('u0'), SHORT_LEASE), store: natsStore(as('u1')) }));
    expect(scope.lines.filter((line) => /permission/i.test(line))).toEqual([]);
    const { store } = await scope.node({ store: natsStore(as('u0')) });
    await expect(store.set('a', 1)).rejects.toThrow(/was not written.*nest-cluster-store.*grant the user/);
    await expect(store.get('a')).rejects.toThrow(/has not copied.*nest-cluster-store.*grant the user/);
  });

  it('works in an account that requires max_bytes, and says when the stream is full', async () => {
    const servers = await serve(
      JETSTREAM,
      `accounts { A { jetstream { max_bytes_required: true, max_file: 10MB }, users: [${JSON.stringify(LOGIN)}] } }`,
    );
    const { store } = await scope.node({ store: natsStore({ servers, ...LOGIN }) });
    await expect(store.set('a', 1)).rejects.toThrow(/nest-cluster-store cannot be created.*set maxBytes/);
    const node = await scope.node(byNats({ servers, ...LOGIN, maxBytes: 100_000 }, SHORT_LEASE));
    await works(node);
    const value = 'x'.repeat(60_000);
    await node.store.set('a', value);
    await expect(node.store.set('b', value)).rejects.toThrow(
      /was not written.*raise the limit of the stream/,
    );
    await node.store.delete('a');
    await node.store.set('b', value);
  });

  it('uses the domain of a hub, and reads large entries without closing the link of the leaf node', async () => {
    const port = await freePort();
    const hub = await serve(
      'jetstream { store_dir: js, domain: hub }',
      `leafnodes { listen: 127.0.0.1:${port}, no_advertise: true }`,
    );
    const link = scope.own(await ServiceAddress.start(port));
    const leaf = await serve(
      'jetstream { store_dir: js, domain: leaf }',
      `leafnodes { remotes: [{ url: "nats://${addressOf(link)}" }] }`,
    );
    const [large, longest] = ['x'.repeat(1_000_000), 'ä'.repeat(256)];
    const near = await scope.node({ store: natsStore({ servers: hub }) });
    await near.store.whenReady();
    await near.store.set('large', large);
    const far = await scope.node(byNats({ servers: leaf, domain: 'hub' }, SHORT_LEASE));
    await works(far);
    const { all } = link.connections;

    expect((await far.store.read('large')).value === large).toBe(true);
    await expect(far.store.set('large', 1, { if: 'absent' })).rejects.toMatchObject({
      code: 'CLUSTER_CONDITION_FAILED',
    });
    await expect(far.store.set('own', large)).rejects.toThrow('stores at most 783168');
    await far.store.set(longest, 'x'.repeat(783_150));
    expect((await far.store.read<string>(longest)).value?.length).toBe(783_150);
    expect(link.connections).toMatchObject({ all, open: 1 });
    const operator = scope.own(await connect({ servers: leaf }));
    expect((await ask(operator, 'STREAM.INFO.nest-cluster', {})).error?.description).toBe('stream not found');
  });

  it('continues with renewed credentials, and reports a connection that has given up', async () => {
    const [operator, system, account, user] = [
      nkeys.createOperator(),
      nkeys.createAccount(),
      nkeys.createAccount(),
      nkeys.createUser(),
    ];
    const unlimited = { subs: -1, data: -1, payload: -1 };
    const accountOf = (keys: Keys, limits: object) =>
      `${keys.getPublicKey()}: "${jwtOf(keys, operator, { type: 'account', limits: { ...unlimited, conn: -1, ...limits } })}"`;
    const servers = await serve(
      JETSTREAM,
      `operator: "${jwtOf(operator, operator, { type: 'operator' })}"`,
      `system_account: ${system.getPublicKey()}`,
      'resolver: MEMORY',
      `resolver_preload: { ${accountOf(system, {})}, ${accountOf(account, { disk_storage: -1, streams: -1, consumer: -1 })} }`,
    );
    const userFor = (seconds: number) =>
      jwtOf(user, account, { type: 'user', ...unlimited }, Math.ceil(Date.now() / 1_000) + seconds);
    let jwt = userFor(6);
    const login = {
      servers,
      authenticator: jwtAuthenticator(() => jwt, user.getSeed()),
      reconnectTimeWait: 100,
    };
    const lasting = scope.own(
      await connect({ ...login, maxReconnectAttempts: -1, ignoreAuthErrorAbort: true }),
    );
    const usual = scope.own(await connect(login));
    const node = await scope.node(byNats({ connection: lasting }, SHORT_LEASE));
    await scope.node({ ...byNats({ connection: usual }, SHORT_LEASE), cluster: 'other' });
    // The client names the expiry only if it gives up during an attempt to connect.
    const { message } = (await usual.closed()) as Error;
    await scope.logged(
      new RegExp(`connection of the application is closed \\(${message}\\).*ignoreAuthErrorAbort`),
    );
    await until('the lease has expired', () => !node.isLeader);
    jwt = userFor(3_600);
    await works(node);
  });
});
