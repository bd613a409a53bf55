/** Nodes and other resources that end with their test. */
import { Logger } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ClusterModule, type ClusterOptions } from '@nest-cluster/core';
import { MemoryNetwork } from '@nest-cluster/core/internal';
import { isolatedCluster, TestNode } from '@nest-cluster/testing';
import { until } from '../../support/until.js';

export class Scope {
  /** Warnings and errors of all nodes. */
  readonly lines: string[] = [];
  private readonly closing: (() => unknown)[] = [];

  /** Is emptied after each test of the file. */
  static ofEachTest(): Scope {
    const scope = new Scope();
    const record = (line: unknown): void => void scope.lines.push(String(line));
    beforeEach(() => Logger.overrideLogger({ log: () => undefined, warn: record, error: record }));
    afterEach(() => scope.close());
    return scope;
  }

  defer(close: () => unknown): void {
    this.closing.push(close);
  }

  own<Resource extends { close?(): unknown }>(resource: Resource): Resource {
    this.defer(() => resource.close?.());
    return resource;
  }

  /** A node of the cluster `shop` that has no link to others. Does not wait for a leader or the store. */
  async node(options: ClusterOptions): Promise<TestNode> {
    const { transport } = new MemoryNetwork();
    const own = {
      cluster: 'shop',
      name: 'a',
      size: 1,
      port: 20_001,
      bind: '127.0.0.1',
      transport,
      ...options,
    };
    class App {}
    const module = { module: App, imports: [ClusterModule.forRoot(isolatedCluster(own))] };
    const node = new TestNode(own.name, own.bind, () =>
      NestFactory.createApplicationContext(module, { abortOnError: false }),
    );
    await node.start();
    this.defer(() => node.stop());
    return node;
  }

  logged(text: RegExp): Promise<string> {
    return until(`${text} is logged`, () => {
      const line = this.lines.find((each) => text.test(each));
      if (line === undefined) throw new Error(this.lines.join('\n'));
      return line;
    });
  }

  async close(): Promise<void> {
    for (const close of this.closing.splice(0).reverse()) await close();
    this.lines.length = 0;
  }
}

/** Resolves when the node has written an entry, and leads. */
export async function works(node: TestNode): Promise<void> {
  await until('the node writes', () => node.store.set('works', 1).then(() => node.store.peek('works')));
  await until('the node leads', () => node.isLeader);
}

/** Uses each request that a node has for its system, with names that mean something in SQL, Lua, subjects and paths. */
export async function useEverything(node: TestNode): Promise<void> {
  const names = [
    `'; drop table x; --`,
    '$1 "\\ ]] %s',
    'a.* >',
    '../{b}:c/',
    'ä\r\n😀',
    'a\0b',
    '%00',
    '__proto__',
  ];
  const elections = names.map((name) => node.leadership.election(name));
  await works(node);
  for (const key of names) {
    await node.store.set(key, 'first');
    await node.store.delete(key);
    await node.store.update(key, () => key);
  }
  for (const key of names)
    expect([(await node.store.read(key)).value, node.store.peek(key)]).toEqual([key, key]);
  await until('it leads all elections', () => {
    const missing = names.filter((_, index) => !elections[index]?.isLeader());
    if (missing.length > 0) throw new Error(JSON.stringify(missing));
    return true;
  });
}
