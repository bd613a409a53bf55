import { Controller } from '@nestjs/common';
import { MessagePattern } from '@nestjs/microservices';
import { Test } from '@nestjs/testing';
import { ClusterBus, ClusterModule } from '@nest-cluster/core';
import { isolatedCluster, VirtualTime } from '@nest-cluster/testing';
import { ClusterServer } from './cluster-server.js';

@Controller()
class Sums {
  @MessagePattern('sum')
  add(): number {
    return 1;
  }
}

it('a microservice starts and closes in a test that has replaced the bus by an automatic mock', async () => {
  const methods = Object.getOwnPropertyNames(ClusterBus.prototype).filter((name) => name !== 'constructor');
  const time = new VirtualTime();
  const module = await Test.createTestingModule({
    imports: [ClusterModule.forRoot(isolatedCluster({ runtime: time.runtime }))],
    controllers: [Sums],
    providers: [ClusterServer],
  })
    .overrideProvider(ClusterBus)
    .useValue(Object.fromEntries(methods.map((name) => [name, jest.fn()])))
    .compile();
  const strategy = module.get(ClusterServer);
  const app = module.createNestMicroservice({ strategy, logger: false });
  try {
    await time.finish(app.listen());
    expect([...strategy.getHandlers().keys()]).toEqual(['sum']);
  } finally {
    await time.finish(app.close());
  }
});
