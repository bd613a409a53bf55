import { hostname } from 'node:os';
import { staticHosts } from './static-hosts.js';

const discover = (
  strategy: ReturnType<ReturnType<typeof staticHosts>['create']>,
): Promise<readonly string[]> => strategy.discover(AbortSignal.timeout(1_000));

const identityIn = async (...hosts: string[]) => staticHosts({ hosts }).create({}).identity?.();

describe('staticHosts', () => {
  it('recognizes this machine by any of its names and addresses (L5)', async () => {
    expect(await identityIn('localhost:1', 'localhost:2')).toEqual({ host: '127.0.0.1' });
    expect(await identityIn('nobody.invalid:1', '127.0.0.1:1')).toEqual({ host: '127.0.0.1' });
    expect(await identityIn('nobody.invalid:1', '192.0.2.1:1')).toEqual({});
  });

  it('distinguishes several names of this machine by CLUSTER_PORT (L5)', async () => {
    const strategy = (port: string) =>
      staticHosts({ hosts: ['localhost:1', `${hostname()}:2`] }).create({ CLUSTER_PORT: port });
    expect(await strategy('1').identity?.()).toEqual({ host: '127.0.0.1' });
    expect(await strategy('2').identity?.()).toEqual({ host: hostname().toLowerCase() });
  });

  it.each([
    ['host:1', ['Host:1', 'host.:1', 'HOST:1']],
    ['127.0.0.1:1', ['localhost:1', 'LOCALHOST:1', '[::ffff:127.0.0.1]:1', '[::ffff:7f00:1]:1']],
    ['[fd00:77::1]:1', ['[FD00:77:0::1]:1', '[fd00:77:0:0:0:0:0:1]:1']],
    ['[fe80::1%eth0]:1', ['[fe80::0:1%eth0]:1']],
  ])('treats all spellings of %s as one voter (L5)', (voter, hosts) => {
    expect(staticHosts({ hosts }).create({}).voters?.()).toEqual([voter]);
    expect(
      staticHosts({ hosts: [...hosts, voter] })
        .create({})
        .voters?.(),
    ).toEqual([voter]);
  });

  it('returns the given hosts, which are the voters (L5)', async () => {
    const strategy = staticHosts({ hosts: ['a:4000', 'b', '[fd00::2]:4001', 'a:4000'] }).create({});
    const hosts = ['a:4000', 'b:45893', '[fd00::2]:4001'];
    expect(await discover(strategy)).toEqual(hosts);
    expect(strategy.voters?.()).toEqual(hosts);
    expect(strategy.carriesPort).toBeFalsy();
  });

  it('recognizes this machine by its name, and warns if this node is not in the list (L5)', async () => {
    const here = `${hostname()}:4000`;
    expect(await identityIn('a:4000', here)).toEqual({ host: hostname().toLowerCase() });
    const notes: string[] = [];
    const startAs = (name: string, host: string): unknown =>
      staticHosts({ hosts: ['a:4000', 'b:4000'] })
        .create({})
        .start?.({
          cluster: 'default',
          secrets: [],
          self: { name, incarnation: '0'.repeat(32), host, port: 4000 },
          loopbackOnly: false,
          found: () => undefined,
          wake: () => undefined,
          rejected: () => undefined,
          note: (text) => notes.push(text),
        });
    startAs('n1', 'b');
    expect(notes).toEqual([]);
    startAs('n1', '10.0.0.7');
    expect(notes).toEqual([expect.stringMatching(/^10\.0\.0\.7:4000 is not in CLUSTER_HOSTS.*no vote/)]);
  });

  it('reads CLUSTER_HOSTS unless code sets the hosts', async () => {
    const env = { CLUSTER_HOSTS: 'a:1, b:2,' };
    expect(await discover(staticHosts().create(env))).toEqual(['a:1', 'b:2']);
    expect(await discover(staticHosts({ hosts: 'c:3' }).create(env))).toEqual(['c:3']);
  });

  it.each([undefined, '', 'a:0', 'a:70000', 'a:1 2', 'http://a:1', 'a:1,:2', 'fd00::2:45893', '[fd00::2'])(
    'rejects %p with option, rule and variable',
    (hosts) => {
      expect(staticHosts().problems({ CLUSTER_HOSTS: hosts })).toEqual([
        {
          option: 'static.hosts',
          value: hosts || undefined,
          rule: 'comma-separated addresses of all nodes, each host:port',
          variable: 'CLUSTER_HOSTS',
        },
      ]);
    },
  );
});
