/** N11: arguments, results and events give on each node what they give in one process, and the serializer hides the same fields. */
import { types } from 'node:util';
import { ConflictException, Injectable, type INestApplicationContext } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { ClusterKeyv } from '@nest-cluster/cache';
import { ClusterBus, LeaderOnly, OnEveryNode } from '@nest-cluster/core';
import { bundledStorages } from '@nest-cluster/core/internal';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { Exclude, Expose, instanceToPlain, Transform } from 'class-transformer-alias';
import * as fc from 'fast-check';

bundledStorages.push(jest.requireActual('class-transformer-alias/cjs/storage'));

class Box {
  constructor(readonly part: unknown) {}
}
class User extends Box {
  name = 'ada';
  @Exclude() password = 'secret';

  @Expose() get title(): string {
    return `Dr ${this.name}`;
  }
}
class Admin extends User {
  @Exclude() key = new Box('secret');
}
class Guest extends User {}
class Card extends Box {
  @Transform(({ value }) => value.slice(0, 2)) number = '42 secret';
}
@Exclude()
class Profile {
  token = 'secret';
  @Expose() part: unknown;
  constructor(part: unknown) {
    this.part = part;
  }
}
class Price extends Box {
  net = 100;
  get gross(): number {
    return this.net * 1.2;
  }
}

const holders: ((part: unknown) => unknown)[] = [
  ...[Box, User, Admin, Guest, Card, Profile].map((type) => (part: unknown) => new type(part)),
  (part) => ({ part, 7: part }),
  (part) => new Set([part]),
  (part) => new Map([['part', part]]),
  (part) => new Map([[{ part }, 1]]),
  (part) => Object.assign(new TypeError('wrong', { cause: new RangeError('far') }), { part }),
  (part) => new ConflictException({ part }),
];
const { value: anyValue } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 5 },
    fc.constantFrom<() => unknown>(
      ...[null, undefined, 1.5, 2n ** 70n, 'żółw'].map((value) => () => value),
      () => new Date(5),
      () => /a+/giu,
      () => Buffer.from('pdf'),
      () => Uint8Array.of(1, 2),
      () => Float64Array.of(0.5, 2).subarray(1),
    ),
    fc
      .array(tie('value'), { maxLength: 3 })
      .map((makers) => () => makers.map((make) => (make as () => unknown)())),
    ...holders.map((hold) => tie('value').map((make) => () => hold((make as () => unknown)()))),
  ),
}));

/** All that a method can read of a value. */
function read(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Buffer.isBuffer(value)) return `Buffer ${value.toString('hex')}`;
  if (types.isTypedArray(value) || types.isDate(value) || types.isRegExp(value))
    return `${value.constructor.name} ${String(value)}`;
  if (types.isMap(value) || types.isSet(value) || Array.isArray(value))
    return [value.constructor.name, Array.from(value as Iterable<unknown>, read)];
  const { title, gross } = value as Partial<User & Price>;
  const error = value instanceof Error && [
    value.constructor.name,
    value.message,
    value.stack,
    read(value.cause),
  ];
  return [Object.entries(value).map(([name, field]) => [name, read(field)]), title, gross, error];
}

const observe = (...values: unknown[]) =>
  JSON.stringify([read(values), instanceToPlain(values)], (_, value) =>
    typeof value === 'bigint' ? `${value}n` : value,
  );

let made: unknown;
let got: unknown[][] = [];

class Plain {
  async take(price: Price, value: unknown) {
    return observe(price, value);
  }
  async give() {
    return made;
  }
  async fail() {
    throw new ConflictException({ made });
  }
  @OnEvent('value')
  hear(price: Price, value: unknown) {
    got.push([price, value]);
  }
}

@Injectable()
class Clustered extends Plain {
  @LeaderOnly({ forward: true })
  override take(price: Price, value: unknown) {
    return super.take(price, value);
  }
  @LeaderOnly({ forward: true })
  override give() {
    return super.give();
  }
  @LeaderOnly({ forward: true })
  override fail() {
    return super.fail();
  }
  @OnEvent('value')
  @OnEveryNode()
  override hear(price: Price, value: unknown) {
    super.hear(price, value);
  }
}

class Sealed {
  readonly #net = 100;
  id = 7;
  get gross(): number {
    return this.#net;
  }
}

@Injectable()
class Keeper {
  @LeaderOnly({ forward: true })
  async keep(sealed?: Sealed, ...values: unknown[]) {
    got.push([sealed, ...values]);
  }
}

let cluster: ClusterTestingModule;
let alone: INestApplicationContext;
const follower = () => cluster.nodes.find(({ isLeader }) => !isLeader)!;

beforeAll(async () => {
  const root = { module: class App {}, imports: [EventEmitterModule.forRoot()], providers: [Plain] };
  alone = await NestFactory.createApplicationContext(root, { logger: false });
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    module: (node) => ({ imports: [node, EventEmitterModule.forRoot()], providers: [Clustered, Keeper] }),
  });
  await cluster.advance(1_000);
});
beforeEach(() => void (got = []));
afterAll(() => Promise.all([alone.close(), cluster.close()]));

async function goEachWay(service: Plain, emitter: EventEmitter2, price: Price): Promise<string[]> {
  const calls = [
    service.take(price, made),
    service.give().then(observe),
    service.fail().then(String, (error: ConflictException) => observe(error.getResponse())),
  ];
  const seen = await cluster.finish(Promise.all(calls));
  got = [];
  emitter.emit('value', price, made);
  await cluster.advance(50);
  return [...seen, ...new Set(got.map((args) => observe(...args)))];
}

it('gives generated values as one process does, along each way', async () => {
  const property = fc.asyncProperty(anyValue, async (make) => {
    made = (make as () => unknown)();
    const price = new Price(made);
    const expected = await goEachWay(alone.get(Plain), alone.get(EventEmitter2), price);
    for (const node of [cluster.leader!, follower()]) {
      expect(await goEachWay(node.get(Clustered), node.get(EventEmitter2), price)).toEqual(expected);
      expect(got).toHaveLength(3);
    }
  });
  await fc.assert(property, {
    seed: Number(process.env['VALUE_SEED'] ?? 1),
    numRuns: Number(process.env['VALUE_RUNS'] ?? 150),
  });
});

async function passOn(...values: unknown[]): Promise<unknown[]> {
  await cluster.finish(
    follower()
      .get(Keeper)
      .keep(undefined, ...values),
  );
  return got.pop()!.slice(1);
}

it('gives a declared class only to an argument whose members it would answer alike', async () => {
  class Offer extends Price {}
  class Export extends Price {
    override get gross(): number {
      return this.net;
    }
  }
  class Printed extends Price {
    toJSON() {
      return { net: 1 };
    }
  }
  for (const price of [new Offer(1), new Export(1), new Printed(1), { net: 100 }])
    follower().get(EventEmitter2).emit('value', price);
  await cluster.advance(50);
  expect(
    got
      .slice(4)
      .map(([price]) => (price as Price).gross)
      .sort(),
  ).toEqual([120, 120, ...Array(6).fill(undefined)]);
});

it('leaves an argument with #private fields plain', async () => {
  await cluster.finish(follower().get(Keeper).keep(new Sealed()));
  expect([got[0]?.[0] instanceof Sealed, { ...(got[0]?.[0] as object) }]).toEqual([false, { id: 7 }]);
});

it('hides the fields of an instance in the result of toJSON()', async () => {
  const [page] = await passOn({ toJSON: () => ({ first: new User(1) }) });
  expect([page, instanceToPlain(page)]).toMatchObject([
    { first: { password: 'secret' } },
    { first: { title: 'Dr ada' } },
  ]);
  expect(JSON.stringify(instanceToPlain(page))).not.toContain('secret');
});

it('lets the method read an excluded field that toJSON() leaves out', async () => {
  class Member extends User {
    toJSON() {
      return instanceToPlain(this);
    }
  }
  const [member] = await passOn(new Member(1));
  expect([(member as User).password, JSON.stringify(member)]).toEqual([
    'secret',
    JSON.stringify(new Member(1)),
  ]);
});

describe.each<[string, () => object]>([
  [
    'several different ones with that name',
    () => {
      const declare = () => {
        class Twin {
          @Exclude() password = 'secret';
          greet() {}
        }
        return new Twin();
      };
      return [declare(), declare()][0]!;
    },
  ],
  [
    'a toJSON() that shows the field',
    () => Object.assign(new User(1), { toJSON: () => ({ password: 'secret' }) }),
  ],
])('an instance whose class is lost, because of %s,', (cause, make) => {
  it('is refused as an argument, on each node', async () => {
    for (const node of cluster.nodes)
      await expect(cluster.finish(node.get(Keeper).keep(undefined, [make()]))).rejects.toMatchObject({
        code: 'CLUSTER_VALUE_INVALID',
        message: expect.stringContaining(cause),
      });
    expect(got).toEqual([]);
  });

  it('has its excluded field as a result, where no serializer finds it', async () => {
    made = make();
    const result = await cluster.finish(follower().get(Clustered).give());
    expect([(result as User).password, instanceToPlain(result)]).toEqual(['secret', {}]);
  });
});

it('tells apart classes with one name, as OmitType() makes them', async () => {
  const declare = (mask: () => string, field: string) => {
    class Mapped {
      password = 'secret';
      iban = 'secret';
    }
    Exclude()(Mapped.prototype, 'password');
    Transform(mask)(Mapped.prototype, field);
    return new (class extends Mapped {})();
  };
  const stars = () => '****';
  const values = [declare(stars, 'iban'), declare(stars, 'iban'), declare(stars, 'other')];
  expect(instanceToPlain(await passOn(values))).toEqual([instanceToPlain(values)]);
});

it('refuses an argument whose masked field would lose its class', async () => {
  const declare = () => {
    class Account {
      @Transform(() => '****') iban = 'secret';
    }
    return new Account();
  };
  await expect(passOn([declare(), declare()])).rejects.toThrow('would not hide the field iban');
});

describe('a serializer shows no masked field', () => {
  const declare = () => {
    class Account {
      owner = 'ada';
      @Transform(() => '****') iban = 'secret';
      @Expose({ groups: ['admin'] }) notes = 'secret';
    }
    return new Account();
  };
  async function receive(value: unknown): Promise<unknown[]> {
    made = value;
    const result = await cluster.finish(follower().get(Clustered).give());
    follower().get(EventEmitter2).emit('value', undefined, value);
    await cluster.advance(50);
    return [result, got.splice(0).at(-1)?.[1]];
  }

  it('of a result or an event whose class is lost, although the code reads and copies it', async () => {
    const [account] = [declare(), declare()];
    const copies = await receive(account);
    copies.push(...(await receive(copies[0])));
    expect(copies.map((copy) => JSON.stringify(instanceToPlain(copy)))).toEqual(
      Array(4).fill('{"owner":"ada"}'),
    );
    expect(copies.map((copy) => ({ ...(copy as object) }))).toEqual(
      Array(4).fill({ ...(account as object) }),
    );
  });

  it('and keeps one whose transform gives instances or deep data, beside toJSON()', async () => {
    class Team {
      @Transform(({ value }) => value.slice(0, 1)) members = [new User(1), new User(2)];
      @Transform(({ value }) => ({ a: { b: { c: { d: { e: { value } } } } } })) size = 2;

      toJSON() {
        return instanceToPlain(this);
      }
    }
    const team = new Team();
    const copies = [...(await receive(team)), ...(await passOn(team))];
    for (const copy of [...copies, ...(await passOn(copies[0]))])
      expect(instanceToPlain(copy)).toEqual(instanceToPlain(team));
  });

  it('whose transform gives a circle, or instances without end', async () => {
    class Chain {
      @Transform(() => new Chain()) next = 'secret';
      @Transform(() => {
        const circle: unknown[] = [];
        return (circle[0] = circle);
      })
      circle = 'secret';

      toJSON() {
        return { next: this.next, circle: this.circle };
      }
    }
    for (const copy of await receive(new Chain()))
      expect(JSON.stringify(instanceToPlain(copy))).not.toContain('secret');
  });

  it('with a value that the receiver has replaced', async () => {
    class Member {
      @Transform(({ value }) => value.toLowerCase()) mail = 'Secret@shop';

      toJSON() {
        return { mail: this.mail };
      }
    }
    for (const copy of await receive(new Member())) {
      (copy as Member).mail = 'withheld';
      expect(JSON.stringify(instanceToPlain([copy, ...(await passOn(copy))]))).not.toContain('secret');
    }
  });

  it('that toJSON() shows, along each way', async () => {
    class Customer {
      @Transform(({ value }) => value.trim()) name = 'ada';
      @Transform(({ value }) => value.slice(0, 2)) iban = 'DE secret';
      @Expose({ groups: ['admin'] }) notes = 'secret';

      toJSON() {
        return { ...(this as object) };
      }
    }
    const customer = new Customer();
    const copies = [...(await receive(customer)), ...(await passOn(customer))];
    const show = (value: unknown) => [JSON.stringify(instanceToPlain(value)), JSON.stringify(value)];
    for (const copy of [...copies, ...(await passOn(copies[0]))]) expect(show(copy)).toEqual(show(customer));
    // A hit would lack the masks.
    expect(await cluster.finish(new ClusterKeyv(follower().store).set('customer', copies[0]))).toBe(false);
    await expect(cluster.finish(follower().store.set('customer', copies[0]))).rejects.toMatchObject({
      code: 'CLUSTER_VALUE_INVALID',
    });
  });
});

it('takes an argument whose toJSON() renames an exposed field', async () => {
  @Exclude()
  class Person {
    @Expose({ name: 'first_name' }) firstName = 'ada';
    toJSON() {
      return instanceToPlain(this);
    }
  }
  expect(await passOn(new Person())).toEqual([{ first_name: 'ada' }]);
});

it('leaves a decorated argument with #private fields plain, if it hides nothing', async () => {
  class Wallet {
    readonly #cents = 250;
    @Expose() get euros(): number {
      return this.#cents / 100;
    }
  }
  expect(instanceToPlain(await passOn(new Wallet()))).toEqual([{}]);
});

it('leaves out the circular fields of an error, such as the connection of a driver', async () => {
  const connection = new Box([]);
  (connection.part as unknown[]).push(connection);
  const [error] = await passOn(Object.assign(new Error('no database'), { connection, code: 'ECONNRESET' }));
  expect([error instanceof Error, (error as Error).message, { ...(error as object) }]).toEqual([
    true,
    'no database',
    { code: 'ECONNRESET' },
  ]);
});

it('sends arguments that a node of 0.9.0 can pass to apply()', async () => {
  const request = jest.spyOn(follower().get(ClusterBus).internals, 'requestLeader');
  await passOn(new User(1), 2);
  const body = request.mock.calls[0]?.[2] as unknown[];
  expect(Array.of.apply(Array, body)).toEqual([undefined, { part: 1, name: 'ada', password: 'secret' }, 2]);
});
