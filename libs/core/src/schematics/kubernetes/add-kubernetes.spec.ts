/** What `nest add` writes and says for Kubernetes. `test/platforms` deploys it. */
import { resolve } from 'node:path';
import { loadAllYaml } from '@kubernetes/client-node';
import { add, application, MAIN } from '../application.fixture.js';

const STATEFULSET = { strategy: 'statefulset' } as const;
const SETUPS = [
  [
    STATEFULSET,
    'StatefulSet',
    'disk',
    { CLUSTER_STRATEGY: 'statefulset', CLUSTER_SIZE: '5', CLUSTER_SERVICE: 'shop' },
  ],
  [
    { strategy: 'kubernetes' },
    'Deployment',
    'kubernetes',
    { CLUSTER_STRATEGY: 'kubernetes', CLUSTER_KUBERNETES_LEASE: 'shop' },
  ],
  [
    { engine: 'postgres', kubernetes: true },
    'Deployment',
    'postgres',
    { CLUSTER_NAME: 'shop', CLUSTER_SCHEDULES: 'indexed' },
  ],
] as const;

type Files = Map<string, string>;

const textOf = (files: Files, folder: string) =>
  [...files]
    .flatMap(([path, text]) =>
      path.startsWith(`k8s/${folder}/`) && !path.includes('kustomization') ? text : [],
    )
    .join('---\n');
const workloadOf = (files: Files, folder = 'base') =>
  loadAllYaml(textOf(files, folder)).find(({ spec }) => spec?.template);
const containerOf = (files: Files) => workloadOf(files).spec.template.spec.containers[0];
const withManifest = (files: Files, fields: object) =>
  files.set('package.json', JSON.stringify({ ...JSON.parse(files.get('package.json') ?? ''), ...fields }));
const withMain = (lines: string) =>
  application().set('src/main.ts', MAIN.replace('await app.listen(3000);', lines));
/** The lines that a message names as `<file>:<number>`. */
const linesIn = (files: Files, message = '') =>
  Array.from(
    message.matchAll(/(k8s\S+):(\d+)/gu),
    ([, path = '', at]) => files.get(path)?.split('\n')[Number(at) - 1],
  );

describe.each(SETUPS)('nest add with %j', (options, kind, adapter, variables) => {
  const files = application({ '@nestjs/core': '^11.0.0' });
  let messages: string[];
  beforeAll(() => {
    ({ messages } = add(files, { ...options, size: 5, image: 'registry.example/shop:7' }));
  });

  it.each(['shop', '@acme/shop', 'true', '1.0'])(
    'keeps the name %s of the package for the cluster',
    (name) => {
      const renamed = withManifest(application({ '@nestjs/core': '^11.0.0' }), { name });
      add(renamed, options);
      expect(containerOf(renamed).env).toContainEqual({ name: 'CLUSTER_NAME', value: name });
      expect(renamed.get('src/app.module.ts')).toContain('ClusterModule.forRoot()');
    },
  );

  it('writes the pods with their variables, probes and Service', () => {
    expect(workloadOf(files)).toMatchObject({ kind, metadata: { name: 'shop' }, spec: { replicas: 5 } });
    const container = containerOf(files);
    expect(container).toMatchObject({
      image: 'registry.example/shop:7',
      envFrom: [{ secretRef: { name: 'shop-env', optional: true } }],
      readinessProbe: { httpGet: { path: '/health/cluster/ready' } },
      livenessProbe: { httpGet: { path: '/health/cluster/live' } },
    });
    expect(container.env).toEqual(
      expect.arrayContaining(Object.entries(variables).map(([name, value]) => ({ name, value }))),
    );
    const objects = loadAllYaml(textOf(files, 'base'));
    expect(objects.find(({ metadata }) => metadata.name === 'shop-http').spec.selector).toEqual(
      workloadOf(files).spec.template.metadata.labels,
    );
    expect(objects.map((each) => each.kind)).not.toContain('Secret');
    expect(textOf(files, 'base')).not.toContain('demo');
  });

  it('restricts the pods only in production, where a mesh needs a machine for each', () => {
    const restrictions = /runAs\w+|readOnlyRootFilesystem|limits:/gu;
    expect(textOf(files, 'base').match(restrictions)).toBeNull();
    expect(textOf(files, 'base')).not.toContain('requiredDuring');
    expect(textOf(files, 'production').match(restrictions)).toHaveLength(5);
    const { affinity } = workloadOf(files, 'production').spec.template.spec;
    const rule = {
      topologyKey: 'kubernetes.io/hostname',
      labelSelector: workloadOf(files).spec.selector,
      ...(kind === 'Deployment' && { matchLabelKeys: ['pod-template-hash'] }),
    };
    expect(affinity?.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution).toEqual(
      adapter === 'postgres' ? undefined : [rule],
    );
  });

  it('adds the packages and the probes beside a bare module', () => {
    expect(files.get('src/app.module.ts')).toContain('imports: [ClusterModule.forRoot(), TerminusModule]');
    expect(JSON.parse(files.get('package.json') ?? '').dependencies).toMatchObject({
      '@nestjs/terminus': '^11.0.0',
      '@nest-cluster/terminus': '^0.2.0',
      [`@nest-cluster/${adapter}`]: '^0.2.0',
    });
    expect(files.has('compose.cluster.yaml')).toBe(false);
  });

  it('prints the commands that remain, with each key that the pods read', () => {
    expect(messages).toEqual([
      expect.stringMatching(
        /docker build --push -t registry.example\/shop:7 [^]*create secret generic shop [^]*apply -k k8s\/base\n/u,
      ),
    ]);
    const keys = textOf(files, 'base').match(/(?<=\bkey: )[\w-]+/gu);
    expect(messages[0]?.match(/(?<=--from-literal=)[\w-]+/gu)?.sort()).toEqual(keys?.sort());
  });

  it('changes nothing when it runs again', () => {
    const again = new Map(files);
    expect(add(again, { ...options, size: 5, image: 'registry.example/shop:7' })).toEqual({
      messages,
      tasks: [],
    });
    expect(again).toEqual(files);
  });
});

describe('the options', () => {
  it.each([
    [{}, 'k8s/base/statefulset.yaml', 'statefulset'],
    [{ pg: '8' }, 'k8s/base/deployment.yaml', 'CLUSTER_ENGINE'],
  ])(
    '--kubernetes alone takes the engine of the application, or else a StatefulSet (%j)',
    (clients, path, text) => {
      const files = application(clients);
      add(files, { strategy: 'auto', kubernetes: true });
      expect(files.get(path)).toContain(text);
    },
  );

  it.each([
    [{ strategy: 'dns', kubernetes: true }, 'no manifests for dns. Pass --strategy statefulset'],
    [{ strategy: 'redis', image: 'shop:1' }, 'no manifests for redis without --kubernetes'],
    [{ ...STATEFULSET, image: 'my shop' }, '--image is "my shop"'],
  ] as const)('refuses %j', (options, message) => {
    expect(() => add(application(), options)).toThrow(message);
  });

  it('warns of a mesh that cannot lose a pod', () => {
    expect(add(application(), { ...STATEFULSET, size: 2 }).messages[0]).toContain('--size is 2');
  });

  it('--management adds its module once, in each mode', () => {
    const [files, own] = [
      application(),
      application().set('src/admin.ts', 'ClusterManagementModule.forRoot()'),
    ];
    for (const each of [files, files, own]) add(each, { management: true });
    expect(files.get('src/app.module.ts')).toContain(
      '[ClusterModule.forRoot(), ClusterManagementModule.forRoot()]',
    );
    expect(files.get('package.json')).toContain('@nest-cluster/management');
    expect(own.get('src/app.module.ts')).not.toContain('Management');
  });
});

it.each([
  ['@acme/Order_API.v2', 'order-api-v2'],
  ['3d-shop', 'app-3d-shop'],
  ['no', 'app-no'],
  [`${'a'.repeat(51)}-b`, 'a'.repeat(51)],
  [undefined, 'app'],
])('the package %s gives its objects the name %s', (name, expected) => {
  const files = withManifest(application(), { name });
  add(files, STATEFULSET);
  expect([workloadOf(files).metadata.name, containerOf(files).image]).toEqual([expected, `${expected}:1`]);
});

describe('the probes', () => {
  it('are imported with an extension in an ES module that imports no other file', () => {
    const files = withManifest(application(), { type: 'module' });
    add(files.set('src/app.module.ts', '@Module({ imports: [] })\nexport class AppModule {}\n'), STATEFULSET);
    expect(files.get('src/app.module.ts')).toContain("from './cluster-health.controller.js'");
  });

  it.each([
    ["app.setGlobalPrefix('api');", '/api'],
    ['app.setGlobalPrefix("/api/v1/")', '/api/v1'],
    [
      "app.setGlobalPrefix('api', { exclude: ['metrics', { path: 'health', method: RequestMethod.GET }] });",
      '/api',
    ],
    ["// app.setGlobalPrefix('api');", ''],
  ])('follow %s', (line, prefix) => {
    const files = withMain(`${line}\n  await app.listen(3000);`);
    expect(add(files, STATEFULSET).messages).toHaveLength(1);
    expect(containerOf(files).readinessProbe.httpGet.path).toBe(`${prefix}/health/cluster/ready`);
  });

  it.each([
    "config.get('prefix')",
    '`api/${version}`',
    "'api/' + version",
    "'api', { exclude: ['health/(.*)'] }",
    "'api', { exclude: ['health/cluster/live'] }",
    "'api', options",
  ])('are named with their lines if the prefix is %s', (given) => {
    const files = withMain(`app.setGlobalPrefix(${given});\n  await app.listen(3000);`);
    const [warning] = add(files, STATEFULSET).messages;
    expect(warning).toContain('which src/main.ts sets');
    expect(linesIn(files, warning)).toEqual(Array(3).fill(expect.stringContaining('/health/cluster/')));
  });

  it('have no version', () => {
    const files = withMain(
      "app.enableVersioning({ type: URI, defaultVersion: '1' });\n  await app.listen(3000);",
    );
    expect(add(files, STATEFULSET).messages).toHaveLength(1);
    expect(files.get('src/cluster-health.controller.ts')).toMatch(
      /Get, VERSION_NEUTRAL \}[^]*version: VERSION_NEUTRAL/u,
    );
    files.set('src/cluster-health.controller.ts', '');
    expect(add(files, STATEFULSET).messages[0]).toContain('no version in their paths');
  });

  it.each([
    ['8080', 8080],
    ["{ port: 4000, host: '::' }", 4000],
    ['process.env.PORT ?? 8080', 3000],
  ])('follow listen(%s)', (given, port) => {
    const files = withMain(`await app.listen(${given});`);
    expect(add(files, STATEFULSET).messages).toHaveLength(1);
    expect(containerOf(files).ports[0].containerPort).toBe(port);
    expect(containerOf(files).env).toContainEqual({ name: 'PORT', value: String(port) });
  });

  it('are named with their lines if the port is unknown', () => {
    const files = withMain('await app.listen(settings.port);');
    const [warning] = add(files, { strategy: 'nats', kubernetes: true }).messages;
    expect(linesIn(files, warning)).toEqual(Array(5).fill(expect.stringContaining('3000')));
  });

  it.each([
    ['new FastifyAdapter(); await app.listen(process.env.PORT ?? 3000);', true],
    ["await app.listen(3000, 'localhost');", true],
    ["new FastifyAdapter(); await app.listen(3000, '0.0.0.0');", false],
    ['await app.listen(3000, () => log(`http://localhost:3000`));', false],
  ])('cannot reach %s: %s', (line, isWarned) => {
    expect(add(withMain(line), STATEFULSET).messages[0]?.includes('only on loopback')).toBe(isWarned);
  });
});

describe('the image', () => {
  const fromTarballs = (folder: string) =>
    application(
      Object.fromEntries(
        ['core', 'protocol', 'disk', 'terminus'].map((name) => [
          `@nest-cluster/${name}`,
          `file:${folder}/nest-cluster-${name}-0.8.0.tgz`,
        ]),
      ),
    );

  it('has the tarballs before it installs, and no local secrets', () => {
    const files = withManifest(fromTarballs('./vendor'), { scripts: { 'start:prod': 'node dist/src/main' } });
    expect(add(files, STATEFULSET).messages).toEqual([expect.not.stringContaining('npm run pack')]);
    expect(files.get('Dockerfile')).toMatch(
      /FROM node:26[^]*COPY vendor\/ vendor\/\n#.*\nRUN npm install\n[^]*"dist\/src\/main.js"\]/u,
    );
    expect(files.get('.dockerignore')?.split('\n')).toEqual(
      expect.arrayContaining(['.env', '**/node_modules']),
    );
  });

  it('has all files before an installation that runs scripts', () => {
    const files = withManifest(application(), { scripts: { postinstall: 'prisma generate' } });
    add(files, STATEFULSET);
    expect(files.get('Dockerfile')).toMatch(/COPY \. \.\n#.*\nRUN npm install\n/u);
  });

  it.each([
    ['git', withManifest(application(), { dependencies: { 'nest-cluster': 'git+file:///clone' } })],
    ['outside the application', fromTarballs('../tarballs')],
  ])('needs one pack command if the packages come from %s', (_, files) => {
    files.set('src/cache.ts', "import { clusterCache } from '@nest-cluster/cache';");
    const [commands = ''] = add(files, STATEFULSET).messages;
    const [, names = '', out] = /npm run pack -- (.*) --out "?([^"#]*?)"? +#/u.exec(commands) ?? [];
    expect(names.split(' ')).toEqual(expect.arrayContaining(['core', 'terminus', 'disk', 'cache']));
    expect(out).toBe(resolve('vendor'));
    expect(commands).toContain('npm install ./vendor/*.tgz\n  docker build');
    expect(files.get('Dockerfile')).toContain('COPY vendor/');
  });

  it('names all missing tarballs in one command', () => {
    const files = application({ '@nest-cluster/core': 'file:none/nest-cluster-core-0.8.0.tgz' });
    expect(() => add(files, { ...STATEFULSET, management: true })).toThrow(
      'npm run pack -- protocol terminus management disk --out ',
    );
  });
});

describe('the files of the user', () => {
  it('stay, and get no manifests between them', () => {
    const own = { Dockerfile: 'FROM node:26', 'k8s/base/service.yaml': 'kind: Service' };
    const files = new Map([...application(), ...Object.entries(own)]);
    expect(add(files, STATEFULSET).messages).toEqual([
      expect.stringContaining('k8s/base/service.yaml has other content'),
    ]);
    expect(Object.fromEntries([...files].filter(([path]) => /docker|k8s/iu.test(path)))).toEqual(own);
  });

  it('are checked for what the cluster needs', () => {
    const git = () => withManifest(application(), { dependencies: { 'nest-cluster': 'git+file:///clone' } });
    const dockerfile = 'FROM node:20-alpine\nCOPY package*.json ./\nRUN npm ci\nCOPY . .\n';
    expect(add(git().set('Dockerfile', dockerfile), STATEFULSET).messages.slice(0, -1)).toEqual([
      expect.stringContaining('COPY vendor/ vendor/'),
      expect.stringContaining('has Node 20'),
    ]);
    expect(
      add(git().set('Dockerfile', 'FROM node:26\nCOPY . .\nRUN npm ci\n'), STATEFULSET).messages,
    ).toHaveLength(1);
  });

  it.each(['Dockerfile.prod', 'docker/Dockerfile', 'apps/api/docker/api.dockerfile'])(
    'hides no files from the build of %s',
    (path) => {
      const files = application().set(path, 'FROM node:26\nCOPY dist dist\n');
      add(files, STATEFULSET);
      expect(files.has('.dockerignore')).toBe(false);
      expect(files.get('Dockerfile.dockerignore')).toContain('.env');
    },
  );

  it.each(['node_modules/tool', '.devcontainer', '..\\logs'])('looks for no Dockerfile in %s', (folder) => {
    const files = application().set(`${folder}/Dockerfile`, 'FROM node:26\n');
    add(files, STATEFULSET);
    expect(files.has('.dockerignore')).toBe(true);
  });
});

describe('an application for Kubernetes', () => {
  it.each(['catalog:', '>=11.0.0 <12', '^10.0.0 || ^11.0.0'])(
    'gets the Terminus of its installed Nest, whose range is "%s"',
    (range) => {
      const files = application({ '@nestjs/core': range });
      add(files.set('node_modules/@nestjs/core/package.json', '{ "version": "11.1.0" }'), STATEFULSET);
      expect(files.get('package.json')).toContain('"@nestjs/terminus": "^11.0.0"');
    },
  );

  it('is told that its probes cannot pass without an HTTP server', () => {
    const main = 'const app = await NestFactory.createApplicationContext(AppModule);\n';
    const { messages } = add(application().set('src/main.ts', main), STATEFULSET);
    expect(messages).toContainEqual(expect.stringContaining('src/main.ts starts no HTTP server'));
  });
});

describe('the generated end-to-end test', () => {
  const PATH = 'test/app.e2e-spec.ts';
  const OPEN = `describe('AppController (e2e)', () => {
  let app: INestApplication<App>;

  beforeEach(async () => {
    const moduleFixture: TestingModule = await Test.createTestingModule({
      imports: [AppModule],
    }).compile();

    app = moduleFixture.createNestApplication();
    await app.init();
  });

  it('/ (GET)', () => {
    return request(app.getHttpServer()).get('/').expect(200);
  });
});
`;
  const CLOSED = OPEN.replace('  it(', '  afterEach(async () => {\n    await app.close();\n  });\n\n  it(');

  it.each([
    ['as it is generated', OPEN, CLOSED],
    ['with one application for all tests', OPEN.replace('Each', 'All'), CLOSED.replaceAll('Each', 'All')],
    ['on Windows', OPEN.replaceAll('\n', '\r\n'), CLOSED.replaceAll('\n', '\r\n')],
    ['only once', CLOSED, CLOSED],
  ])('closes its application %s', (_, before, after) => {
    for (const strategy of ['gossip', 'statefulset'] as const) {
      const files = application().set(PATH, before);
      add(files, { strategy });
      expect(files.get(PATH)).toBe(after);
    }
  });

  it.each([
    ['a hook that cleans up', OPEN.replace('  it(', '  afterEach(() => app.get(Orders).clear());\n\n  it(')],
    ['a helper that closes', OPEN.replace('  it(', '  afterAll(() => tearDown(app));\n\n  it(')],
    ['mixed line ends', CLOSED.replace('\n', '\r\n')],
  ])('stays as it is with %s', (_, text) => {
    const files = application().set(PATH, text);
    add(files);
    expect(files.get(PATH)).toBe(text);
  });

  it('is not looked for outside an application whose sources lie in its root', () => {
    const files = application().set('main.ts', MAIN);
    add(files, { sourceRoot: '.' });
    expect(files.get('main.ts')).toContain('enableShutdownHooks');
  });
});

it("closes only the cluster's own ports to other pods", () => {
  const files = application();
  add(files, STATEFULSET);
  const { spec } = loadAllYaml(textOf(files, 'base')).find(({ kind }) => kind === 'NetworkPolicy');
  const rules: { _from?: unknown; ports: { protocol: string; port: number; endPort?: number }[] }[] =
    spec.ingress;
  // The client calls the field `from` so.
  const open = rules.flatMap(({ _from, ports }) => (_from ? [] : ports));
  const isOpen = (wanted: number) =>
    open.some(
      ({ protocol, port, endPort = port }) => protocol === 'TCP' && port <= wanted && wanted <= endPort,
    );
  expect([80, 5_000, 45_892, 45_893, 45_894, 45_895, 50_051].filter((port) => !isOpen(port))).toEqual([
    45_893, 45_894,
  ]);
});
