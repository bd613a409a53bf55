/** Scripts go to Redis by their hash, and a release or a departure stays last if Redis has forgotten them. */
import { redisEngine } from '@nest-cluster/redis';
import { Scope } from './nodes.js';
import { CLIENTS } from './redis-rig.js';
import { ask, describeRedis, startRedis } from './redis-server.js';

const scope = Scope.ofEachTest();
const signal = () => AbortSignal.timeout(10_000);

describeRedis('scripts in Redis', () => {
  describe.each(['ioredis', 'redis'] as const)('with %s', (library) => {
    async function connect() {
      const { port } = scope.own(await startRedis());
      const { sessions, lease } = scope.own(
        await redisEngine({ client: CLIENTS[library](port) }).connect('shop'),
      );
      const renew = () => sessions.put('a', 'entry', 60_000, signal());
      await renew();
      return { port, sessions, lease, renew };
    }

    it('are sent only once', async () => {
      const { port, renew } = await connect();
      await ask(port, 'CONFIG', 'RESETSTAT');
      await renew();
      expect((await ask(port, 'INFO', 'commandstats')).match(/eval\w*/g)).toEqual(['evalsha']);
    });

    it('let no departure overtake a renewal', async () => {
      const { port, sessions, renew } = await connect();
      await ask(port, 'SCRIPT', 'FLUSH');
      await Promise.all([renew(), sessions.delete('a', signal())]);
      expect(await sessions.list(signal())).toEqual([]);
    });

    it('let no release of a lease overtake a write', async () => {
      const { port, lease, renew } = await connect();
      const register = lease.register();
      const { era } = await register.read(signal());
      await ask(port, 'SCRIPT', 'FLUSH');
      const order: string[] = [];
      await Promise.all([
        renew().then(() => order.push('write')),
        register
          .write({ base: null, era, holder: null, token: 1, durationMs: 1_000 }, signal())
          .then(() => order.push('release')),
      ]);
      expect(order).toEqual(['write', 'release']);
    });
  });
});
