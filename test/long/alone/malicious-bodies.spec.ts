/**
 * Clients without the token send bodies to the leader that are slow to parse. It stays leader and responds to
 * others quickly.
 */
import { DemoCluster } from '../../support/demo-cluster.js';
import { RawRequest } from '../../support/raw-request.js';
import { quantile, until, withRoom } from '../../support/until.js';

const PER_SECOND = 40;
/** Longer than a leader may stall, in seconds. */
const SECONDS = 8;
const BRACKETS = Buffer.alloc(2 * 1024 * 1024, '[');

describe('a leader that receives forty malicious bodies per second', () => {
  let cluster: DemoCluster;
  const malicious: RawRequest[] = [];

  beforeEach(async () => {
    cluster = await DemoCluster.start(3, { CLUSTER_MANAGEMENT_TOKEN: 'nobody-has-it' });
  });
  afterEach(async () => {
    for (const call of malicious.splice(0)) call.close();
    await cluster.stop();
  });

  it('stays leader, and its readiness check responds quickly', async () => {
    const leader = await cluster.settled();
    const { token } = (await leader.status()).leader ?? {};
    const origin = leader.address('');
    const waits: number[] = [];
    const begin = performance.now();
    await until('all are sent', async () => {
      const due = Math.min(PER_SECOND * SECONDS, ((performance.now() - begin) / 1_000) * PER_SECOND);
      while (malicious.length < due)
        malicious.push(RawRequest.withBody(origin, 'PUT /cluster/keys/x', BRACKETS.length, BRACKETS, ''));
      const before = performance.now();
      expect((await leader.fetch('/cluster/leader/readiness')).status).toBe(200);
      waits.push(performance.now() - before);
      return malicious.length === PER_SECOND * SECONDS;
    });
    await until('all are refused', () => malicious.every(({ status }) => status === 401));
    expect(quantile(waits, 0.9)).toBeLessThan(withRoom(250));
    expect((await leader.status()).leader).toEqual({ node: leader.name, token });
    await cluster.settled();
  });
});
