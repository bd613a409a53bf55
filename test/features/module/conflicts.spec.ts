/** N19: `main.ts` may update the schema between the creation of the application and its start. */
import { NestFactory } from '@nestjs/core';
import { ClusterModule, type ClusterEngine } from '@nest-cluster/core';

class MikroORM {
  constructor(readonly dropsTables: boolean) {}
}

const engine: ClusterEngine = {
  name: 'tables',
  connect: () => Promise.reject(new Error('the application does not start in this spec')),
  explainConflict: async (_cluster, providers) =>
    providers.some((each) => each instanceof MikroORM && each.dropsTables)
      ? 'the ORM would drop the tables'
      : undefined,
};

/** Each ORM connects a few turns after the providers of the cluster exist. */
function create(...orms: (readonly [token: string | typeof MikroORM, dropsTables: boolean])[]) {
  const providers = orms.map(([provide, dropsTables], index) => ({
    provide,
    useFactory: async () => {
      for (let turn = 0; turn < 20 * (index + 1); turn++)
        await new Promise((resolve) => setImmediate(resolve));
      return new MikroORM(dropsTables);
    },
  }));
  const root = {
    module: class App {},
    imports: [ClusterModule.forRoot({ cluster: 'shop', engine })],
    providers,
  };
  return NestFactory.create(root, { logger: false, abortOnError: false });
}

const REFUSAL = {
  code: 'CLUSTER_OPTIONS_INVALID',
  message: expect.stringContaining('would drop the tables'),
};

it.each([MikroORM, 'billing_MikroORM'])(
  'main.ts gets no application if the ORM %p would drop the tables',
  async (token) => {
    await expect(create([token, true])).rejects.toMatchObject(REFUSAL);
  },
);

it('an ORM under another token is still refused before the hooks', async () => {
  const app = await create([MikroORM, false], ['orm', true]);
  await expect(app.init()).rejects.toMatchObject(REFUSAL);
  await app.close();
});
