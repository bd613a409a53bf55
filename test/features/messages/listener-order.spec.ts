/** B10: other nodes call their listeners in the order of the emitting node, which is Nest's. */
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { Cluster, OnEveryNode } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { Inject } from '@nestjs/common';
import * as fc from 'fast-check';

const anyListener = fc.record({
  pattern: fc.constantFrom('price.changed', 'price.changed', 'price.*', '**'),
  isController: fc.boolean(),
  options: fc.record(
    { priority: fc.constantFrom(-1, 0, 1, 10, Infinity, NaN), prependListener: fc.boolean() },
    { requiredKeys: [] },
  ),
});

it('calls generated listeners in the same order on each node, and gives those of a pattern the same event', async () => {
  const property = fc.asyncProperty(
    fc.array(anyListener, { minLength: 2, maxLength: 8 }),
    async (listeners) => {
      const calls: Record<string, string[]> = { a: [], b: [] };
      const classes = listeners.map(({ pattern, options }, index) => {
        class Listener {
          constructor(@Inject(Cluster) private readonly cluster: Cluster) {}

          @OnEvent(pattern, options)
          @OnEveryNode()
          hear(event: Record<string, number>) {
            event[pattern] = (event[pattern] ?? 0) + 1;
            calls[this.cluster.self.name]?.push(`${index} is number ${event[pattern]}`);
          }
        }
        return Listener;
      });
      const choose = (wanted: boolean) => classes.filter((_, at) => listeners[at]?.isController === wanted);
      const cluster = await ClusterTestingModule.start({
        time: 'virtual',
        nodes: ['a', 'b'],
        module: (node) => ({
          imports: [node, EventEmitterModule.forRoot({ wildcard: true })],
          providers: choose(false),
          controllers: choose(true),
        }),
      });
      await cluster.advance(500);
      cluster.node('a').get(EventEmitter2).emit('price.changed', {});
      await cluster.advance(500);
      await cluster.close();
      expect(calls['a']).toHaveLength(listeners.length);
      expect(calls['b']).toEqual(calls['a']);
    },
  );
  await fc.assert(property, { seed: 1, numRuns: 20 });
});
