/** Each scenario of a rule also runs against its mutants, and must then fail. */
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { ClusterLocks, LeaderOnly } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { listPrototypes } from '../../support/prototypes.js';

export type Mutate = () => Promise<void>;

let prototypes: ReadonlyMap<string, object> | undefined;

export function checkRule(
  title: string,
  scenario: () => Promise<void>,
  mutants: Record<string, Mutate> = {},
): void {
  it(title, scenario);
  for (const [fault, mutate] of Object.entries(mutants))
    it(`${title}: finds the mutant in which ${fault}`, async () => {
      await mutate();
      // Only a failed expectation kills a mutant, and not a scenario that has broken down.
      await expect(scenario()).rejects.toHaveProperty('matcherResult');
    });
}

/** Replaces a method, which may be private. */
export function replaceMethod(
  type: string,
  name: string,
  mutated: (original: (...args: unknown[]) => unknown, args: unknown[]) => unknown,
): Mutate {
  return async () => {
    prototypes ??= await findPrototypes();
    const methods = prototypes.get(type) as Record<string, (...args: unknown[]) => unknown>;
    const method = methods[name];
    jest.spyOn(methods, name).mockImplementation(function (this: object, ...args) {
      return mutated((...given) => method?.apply(this, given), args);
    });
  };
}

/** Resolves with `done`, or with the code of the error. */
export function outcomeOf(call: Promise<unknown>): Promise<unknown> {
  return call.then(
    () => 'done',
    (error: unknown) => Reflect.get(error as object, 'code') ?? error,
  );
}

/** With a timer, the node also has the classes of jobs. */
class LeapDay {
  @Cron('0 0 29 2 *')
  @LeaderOnly()
  run(): void {}
}

async function findPrototypes(): Promise<ReadonlyMap<string, object>> {
  const cluster = await ClusterTestingModule.start({
    time: 'virtual',
    nodes: ['a'],
    module: (node) => ({ imports: [node, ScheduleModule.forRoot()], providers: [LeapDay] }),
  });
  const node = cluster.node('a');
  const found = await cluster.finish(node.get(ClusterLocks).run('any', () => listPrototypes(node)));
  await cluster.close();
  return found;
}

afterEach(() => jest.restoreAllMocks());
