import { add, application, MAIN } from './application.fixture.js';

describe('nest add @nest-cluster/core', () => {
  it('imports the module, and enables shutdown hooks', () => {
    const files = application({ '@nest-cluster/disk': '^0.2.0' });
    expect(add(files)).toEqual({ messages: [], tasks: [] });
    expect(files.get('src/app.module.ts')).toContain("import { ClusterModule } from '@nest-cluster/core';");
    expect(files.get('src/app.module.ts')).toContain('imports: [ClusterModule.forRoot()]');
    expect(files.get('src/main.ts')).toContain(
      'const app = await NestFactory.create(AppModule);\n  app.enableShutdownHooks();\n',
    );
  });

  it.each([
    [{ engine: 'postgres' }, 'postgres', ['pg']],
    [{ strategy: 'redis' }, 'redis', ['ioredis']],
    [{ engine: 'nats', strategy: 'kubernetes' }, 'nats', ['@nats-io/transport-node']],
    [{ engine: 'etcd' }, 'etcd', []],
  ] as const)(
    'installs an engine with its client, and nothing of the mesh (%j)',
    (options, name, clients) => {
      const files = application();
      expect(add(files, options).messages).toEqual([expect.stringContaining('Set CLUSTER_ENGINE')]);
      const { dependencies } = JSON.parse(files.get('package.json') ?? '') as { dependencies: object };
      expect(Object.keys(dependencies)).toEqual(
        ['@nest-cluster/core', `@nest-cluster/${name}`, ...clients].sort(),
      );
      expect(files.get('compose.cluster.yaml')?.match(/CLUSTER_\w+: \w+/gu)).toEqual([
        'CLUSTER_NAME: shop',
        `CLUSTER_ENGINE: ${name}`,
      ]);
      expect(files.get('src/app.module.ts')).toContain('imports: [ClusterModule.forRoot()]');
    },
  );

  it.each([
    [{ typeorm: '1', ioredis: '5', pg: '8' }, '', 'CLUSTER_ENGINE: postgres:'],
    [{ bullmq: '5' }, 'provider = "postgresql"', 'CLUSTER_ENGINE: postgres:'],
    [{ bullmq: '5' }, 'provider = "mysql"', 'CLUSTER_ENGINE: redis:'],
    [{ mysql2: '3' }, '', 'gossip'],
  ])('proposes the engine whose client the application has (%j, %s)', (clients, prisma, expected) => {
    const files = application(clients).set('prisma/schema.prisma', prisma);
    add(files, { strategy: 'auto' });
    expect(files.get('compose.cluster.yaml')).toContain(expected);
  });

  it.each([
    ['dns', 'CLUSTER_DNS_QUERY: app'],
    ['postgres', '@engine'],
    ['redis', 'redis://engine'],
    ['nats', 'nats://engine'],
    ['etcd', 'etcd://engine'],
  ] as const)(
    'the Compose file for %s names the network of its project, which may share another one',
    (strategy, name) => {
      const files = application();
      add(files, { strategy });
      expect(files.get('compose.cluster.yaml')).toContain(`${name}.\${COMPOSE_PROJECT_NAME}_default`);
    },
  );

  it.each(['gossip', 'postgres'] as const)('names the cluster in the Compose file for %s', (strategy) => {
    const files = application();
    add(files, { strategy });
    expect(files.get('compose.cluster.yaml')).toContain('environment:\n      CLUSTER_NAME: shop\n');
  });

  it('warns that MikroORM would drop the tables', () => {
    const { messages } = add(application({ '@mikro-orm/postgresql': '6' }), { strategy: 'auto' });
    expect(messages).toContainEqual(expect.stringContaining(`ignoreSchema: ['nest_cluster']`));
  });

  it('creates a Compose file with the chosen strategy and size', () => {
    const files = application();
    add(files, { strategy: 'dns', size: 5 });
    expect(files.get('compose.cluster.yaml')).toMatch(/replicas: 5[^]*CLUSTER_DNS_QUERY: app[^]*SIZE: 5/u);
    expect(files.get('compose.cluster.yaml')).toMatch(
      /'data:\/data'[^]*DIRECTORY: \/data\nvolumes:\n {2}data:/u,
    );
    expect(files.get('compose.cluster.yaml')).toContain('stop_grace_period: 30s');
    expect(files.get('package.json')).toContain('"@nest-cluster/disk": "^0.2.0"');
  });

  it('adds health checks and metrics if the application uses Terminus and Prometheus', () => {
    const files = application({ '@nestjs/terminus': '^12.0.0', '@willsoto/nestjs-prometheus': '^6.0.0' });
    const { tasks } = add(files);
    expect(files.get('src/app.module.ts')).toContain(
      'imports: [ClusterModule.forRoot(), TerminusModule, PrometheusModule.register(), ClusterMetricsModule.forRoot()]',
    );
    expect(files.get('src/app.module.ts')).toContain("from './cluster-health.controller.js'");
    expect(files.has('src/cluster-health.controller.ts')).toBe(true);
    expect(JSON.parse(files.get('package.json') ?? '')).toMatchObject({
      dependencies: { '@nest-cluster/prometheus': '^0.2.0', '@nest-cluster/terminus': '^0.2.0' },
    });
    expect(tasks).toEqual([
      { name: 'node-package', options: expect.objectContaining({ command: 'install' }) as object },
    ]);
  });

  it('registers no second PrometheusModule', () => {
    const files = application({ '@willsoto/nestjs-prometheus': '^6.0.0' });
    add(files.set('src/metrics.module.ts', 'PrometheusModule.register()'));
    expect(files.get('src/app.module.ts')).not.toContain('PrometheusModule');
  });

  it('takes the Terminus that Jest can load on Nest 11', () => {
    const files = application({ '@nestjs/core': '^11.0.1', '@nestjs/terminus': '^12.1.0', jest: '^30.0.0' });
    expect(add(files).messages).toEqual([expect.stringContaining('Jest cannot load')]);
    expect(files.get('package.json')).toContain('"@nestjs/terminus": "^11.0.0"');
  });

  it('keeps the line ends of Windows', () => {
    const [unix, windows] = [application(), application()];
    for (const [path, text] of windows) windows.set(path, text.replaceAll('\n', '\r\n'));
    for (const files of [unix, windows]) add(files);
    for (const path of ['src/main.ts', 'src/app.module.ts'])
      expect(windows.get(path)).toBe(unix.get(path)?.replaceAll('\n', '\r\n'));
  });

  it.each([
    '(AppModule)',
    '(AppModule); // Express',
    '(AppModule, {\n    cors: () => {\n      log();\n    },\n  });',
    '<Fastify>(\n    AppModule,\n    new FastifyAdapter()\n  )',
    '(AppModule,\n    new FastifyAdapter());',
  ])('enables the hooks after create%j', (call) => {
    const files = application().set('src/main.ts', MAIN.replace('(AppModule);', call));
    add(files);
    expect(files.get('src/main.ts')).toContain(`${call}\n  app.enableShutdownHooks();\n  await app.listen`);
  });

  it.each([
    ['src/main.ts', "process.on('SIGTERM', () => app.close());"],
    ['src/main.ts', "import closeWithGrace from 'close-with-grace';"],
    ['src/stop.ts', 'for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, stop);'],
  ])('leaves the shutdown to %s with %s, and says so', (path, line) => {
    const files = application();
    files.set(path, `${files.get(path) ?? ''}${line}\n`);
    expect(add(files).messages).toEqual([expect.stringContaining(`${path} handles SIGTERM`)]);
    expect(files.get('src/main.ts')).not.toContain('enableShutdownHooks');
  });

  it.each([
    "// process.on('SIGTERM', stop);",
    '/* app.enableShutdownHooks(); */',
    "child.kill('SIGTERM');",
    "process.on('warning', log);",
  ])('enables the hooks beside %s', (line) => {
    const files = application().set('src/main.ts', `${MAIN}${line}\n`);
    expect(add(files).messages).toEqual([]);
    expect(files.get('src/main.ts')).toContain('\n  app.enableShutdownHooks();');
  });

  it('changes nothing when it runs again', () => {
    const files = application({ '@nestjs/terminus': '^12.0.0' });
    add(files);
    const before = new Map(files);
    expect(add(files)).toEqual({ messages: [], tasks: [] });
    expect(files).toEqual(before);
  });

  it('says what is left to do in an application with other files', () => {
    const files = new Map([['package.json', '{}']]);
    expect(add(files).messages).toEqual([
      expect.stringContaining("add ClusterModule.forRoot() from '@nest-cluster/core' to the imports"),
      expect.stringContaining('Call app.enableShutdownHooks()'),
      expect.stringContaining('keeps the data in memory'),
    ]);
    expect(files.get('compose.cluster.yaml')).not.toContain('data');
  });
});
