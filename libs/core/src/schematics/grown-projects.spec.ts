/** `nest add` in projects that differ from a new one. `test/long/package/nest-add-matrix.spec.ts` builds and starts real ones. */
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { add, application, MAIN } from './application.fixture.js';
import { stepsLeft } from './steps-left.js';

type Files = Map<string, string>;

const STATEFULSET = { strategy: 'statefulset' } as const;
const moduleOf = (name: string): string => `@Module({ imports: [] })\nexport class ${name} {}\n`;
const commandOf = (files: Files, path = 'Dockerfile'): string =>
  (JSON.parse(/^CMD (.*)/mu.exec(files.get(path) ?? '')?.[1] ?? '') as string[]).join(' ');
const listSteps = (tasks: readonly unknown[]): string[] =>
  (tasks as { options: { options?: { steps: string[] } } }[]).flatMap(
    ({ options }) => options.options?.steps ?? [],
  );

function projectWith(own: Readonly<Record<string, string | object | undefined>>, fields: object = {}): Files {
  const files = application();
  files.set('package.json', JSON.stringify({ ...JSON.parse(files.get('package.json') ?? ''), ...fields }));
  for (const [path, content] of Object.entries(own))
    if (content === undefined) files.delete(path);
    else files.set(path, typeof content === 'string' ? content : JSON.stringify(content));
  return files;
}

describe('the root module', () => {
  const importing = (clause: string, from: string): string =>
    MAIN.replace("{ AppModule } from './app.module.js'", `${clause} from '${from}'`);
  const NESTED = { 'src/app.module.ts': undefined, 'src/app/app.module.ts': moduleOf('AppModule') };

  it.each<[string, Record<string, string | object | undefined>, string, string]>([
    [
      'in a folder',
      { ...NESTED, 'src/main.ts': importing('{ AppModule }', './app/app.module') },
      'src/app/app.module.ts',
      '..',
    ],
    [
      'behind an alias',
      { ...NESTED, 'src/main.ts': importing('{ AppModule }', '@/app') },
      'src/app/app.module.ts',
      '..',
    ],
    [
      'beside an unused app.module.ts',
      {
        'src/main.ts': importing('{ Worker as AppModule }', './worker.module'),
        'src/worker.module.ts': moduleOf('Worker'),
      },
      'src/worker.module.ts',
      '.',
    ],
    [
      'in main.ts, after another module',
      { 'src/main.ts': moduleOf('Other') + moduleOf('AppModule') + MAIN.replace(/import.*\n/gu, '') },
      'src/main.ts',
      '.',
    ],
    [
      'behind a second file',
      { 'src/main.ts': "import './start.js';\n", 'src/start.ts': MAIN },
      'src/app.module.ts',
      '.',
    ],
    [
      'behind another entry file',
      { 'nest-cli.json': { entryFile: 'server' }, 'src/main.ts': undefined, 'src/server.ts': MAIN },
      'src/app.module.ts',
      '.',
    ],
  ])('is found %s', (_, own, path, folder) => {
    const files = projectWith(own);
    expect(listSteps(add(files, STATEFULSET).tasks)).toEqual([]);
    expect(files.get(path)).toMatch(
      /forRoot\(\), TerminusModule\][^@]*ClusterHealthController\][^@]*class (AppModule|Worker)/u,
    );
    expect(files.get(path)).toContain(`from '${folder}/cluster-health.controller`);
    expect([...files.values()].join().match(/app\.enableShutdownHooks/gu)).toHaveLength(1);
  });

  it('gets no second ClusterModule', () => {
    const files = projectWith({ 'src/core.module.ts': 'ClusterModule.forRootAsync({})' });
    add(files);
    expect(files.get('src/app.module.ts')).not.toContain('ClusterModule');
  });

  it.each([
    ['is missing', undefined],
    ['has its imports in a variable', moduleOf('AppModule').replace('[]', 'MODULES')],
  ])('fails the command if it %s, and each change is named', (_, text) => {
    const steps = listSteps(
      add(projectWith({ 'src/app.module.ts': text }), { ...STATEFULSET, management: true }).tasks,
    );
    expect(() => stepsLeft({ steps })).toThrow(
      /ClusterModule.forRoot.*TerminusModule.*ClusterManagementModule/u,
    );
  });
});

describe('a monorepo', () => {
  function monorepo(
    builder: string,
    compilerOptions: object = { rootDir: '../..' },
    fields: object = {},
  ): Files {
    const projectOf = (name: string) => ({
      root: `apps/${name}`,
      sourceRoot: `apps/${name}/src`,
      compilerOptions: { tsConfigPath: `apps/${name}/tsconfig.app.json` },
    });
    const projects = {
      shop: projectOf('shop'),
      billing: projectOf('billing'),
      auth: { type: 'library', sourceRoot: 'libs/auth/src' },
    };
    const files = projectWith(
      {
        'nest-cli.json': { sourceRoot: 'apps/shop/src', compilerOptions: { builder }, projects },
        'libs/auth/src/public.ts': 'export const Public = () => mark;',
      },
      {
        scripts: { build: 'nest build', 'start:prod': 'node --enable-source-maps dist/apps/shop/main' },
        ...fields,
      },
    );
    for (const name of ['shop', 'billing'])
      files
        .set(
          `apps/${name}/tsconfig.app.json`,
          JSON.stringify({ compilerOptions: { ...compilerOptions, outDir: `../../dist/apps/${name}` } }),
        )
        .set(`apps/${name}/src/main.ts`, MAIN.replaceAll('app.module', `${name}.module`))
        .set(`apps/${name}/src/${name}.module.ts`, moduleOf('AppModule'));
    return files;
  }
  const addTo = (files: Files, name: string) =>
    add(files, { ...STATEFULSET, sourceRoot: `apps/${name}/src` });

  it.each([
    ['rspack', undefined, 'dist/apps/#/main.js', ['shop', 'billing']],
    ['tsc', undefined, 'dist/apps/#/apps/#/src/main.js', ['billing', 'shop']],
    ['tsc', {}, 'dist/apps/#/main.js', ['shop', 'billing']],
  ])('gives each application its own image and manifests (%s, %j)', (builder, options, built, order) => {
    const files = monorepo(builder, options);
    const printed = order.flatMap((name) => addTo(files, name).messages);
    expect(printed).toHaveLength(2);
    expect(printed.join()).toMatch(
      /-t billing:1 -f apps\/billing\/Dockerfile \.[^]*apply -k k8s\/billing\/base/u,
    );
    for (const [name, dockerfile, folder] of [
      ['shop', 'Dockerfile', 'k8s'],
      ['billing', 'apps/billing/Dockerfile', 'k8s/billing'],
    ] as const) {
      expect(commandOf(files, dockerfile)).toBe(`node --enable-source-maps ${built.replaceAll('#', name)}`);
      expect(files.get(dockerfile)).toContain(`npm run build ${name} `);
      expect(files.get(`${folder}/base/statefulset.yaml`)).toContain(`image: ${name}:1`);
      expect(files.get(`apps/${name}/src/${name}.module.ts`)).toContain('[ClusterHealthController]');
    }
    expect([...files.keys()].filter((path) => path.endsWith('.dockerignore'))).toEqual(['.dockerignore']);
  });

  it('reads the libraries that an application imports', () => {
    const files = monorepo('tsc', {}).set('apps/billing/src/guard.ts', "import { guard } from '@app/auth';");
    for (const name of ['shop', 'billing']) addTo(files, name);
    expect(files.get('apps/billing/src/cluster-health.controller.ts')).toContain(
      "'../../../libs/auth/src/public'",
    );
    expect(files.get('apps/shop/src/cluster-health.controller.ts')).not.toContain('Public');
    expect(commandOf(files, 'apps/billing/Dockerfile')).toContain(
      'dist/apps/billing/apps/billing/src/main.js',
    );
  });

  it('does not take the Dockerfile of another application for its own', () => {
    const files = monorepo('rspack').set('Dockerfile', 'CMD ["node", "dist/apps/billing/main.js"]');
    expect(addTo(files, 'shop').messages.join()).toContain('-f apps/shop/Dockerfile');
  });

  it.each(['shop', 'billing', '@acme/all'])('makes two clusters on one engine in the package %s', (name) => {
    const files = monorepo('rspack', {}, { name });
    const printed = ['shop', 'billing'].flatMap(
      (each) => add(files, { engine: 'nats', kubernetes: true, sourceRoot: `apps/${each}/src` }).messages,
    );
    const [first, second] = ['k8s', 'k8s/billing'].map(
      (folder) =>
        /CLUSTER_NAME, value: '?([^\s']*)/u.exec(files.get(`${folder}/base/deployment.yaml`) ?? '')?.[1],
    );
    expect(first).toBe(name);
    expect(second).not.toBe(name);
    expect(printed.join()).toContain(`a cluster of its own, ${second}.`);
  });

  it('gives each application a Compose file', () => {
    const files = monorepo('rspack');
    for (const name of ['shop', 'billing']) add(files, { sourceRoot: `apps/${name}/src` });
    expect(files.get('compose.cluster.yaml')).toContain('dist/apps/shop/main.js');
    expect(files.get('compose.billing.yaml')).toMatch(
      /build billing &&[^]*^name: billing$[^]*dist\/apps\/billing\/main.js/mu,
    );
  });
});

describe('the image', () => {
  it.each([
    ['node -r ./tracing.js dist/src/main', 'node -r ./tracing.js dist/src/main.js', ''],
    [
      'node --env-file .env --env-file=.local --title="my shop" dist/server.mjs -v',
      'node --title=my shop dist/server.mjs -v',
      '',
    ],
    [
      "cross-env NODE_OPTIONS='--max-old-space-size=512' node dist/main",
      'node dist/main.js',
      'ENV NODE_OPTIONS="--max-old-space-size=512"\n',
    ],
    ['nest build && dotenv -e .env -- node .', 'node .', ''],
  ])('starts what "%s" starts', (script, command, line) => {
    const files = projectWith({}, { scripts: { 'start:prod': script } });
    expect(listSteps(add(files, STATEFULSET).tasks)).toEqual([]);
    expect(commandOf(files)).toBe(command);
    expect(files.get('Dockerfile')).toContain(`ENV NODE_ENV=production\n${line}COPY`);
  });

  it.each(['prisma migrate deploy && node dist/main', 'pm2-runtime dist/main.js', 'node $FLAGS dist/main'])(
    'fails the command for what it leaves out of "%s"',
    (script) => {
      const { tasks } = add(projectWith({}, { scripts: { 'start:prod': script } }), STATEFULSET);
      expect(listSteps(tasks)).toEqual([expect.stringContaining(`start:prod: ${script.split(' &&')[0]}.`)]);
    },
  );

  it('keeps the packages of development if the start loads one', () => {
    const scripts = { 'start:prod': 'node -r source-map-support/register dist/main' };
    const files = projectWith({}, { scripts, devDependencies: { 'source-map-support': '1' } });
    add(files, STATEFULSET);
    expect(files.get('Dockerfile')).not.toContain('prune');
  });

  it.each([
    [
      'pnpm@10.3.1',
      { 'pnpm-lock.yaml': '', 'node_modules/.modules.yaml': 'packageManager: pnpm@10.3.1' },
      undefined,
    ],
    ['pnpm@9.1.0', { 'pnpm-lock.yaml': '' }, 'pnpm@9.1.0+sha512.abc'],
    ['bun@1.2.3', { 'bun.lock': '' }, 'bun@1.2.3'],
    ['npm@11.2.0', { 'package-lock.json': '' }, 'npm@11.2.0'],
  ])('installs with %s', (manager, own, packageManager) => {
    const files = projectWith(own, { packageManager });
    expect(add(files, STATEFULSET).tasks).toMatchObject([
      { options: { packageManager: manager.split('@')[0] } },
    ]);
    expect(files.get('Dockerfile')).toContain(`RUN npm install -g ${manager}\n`);
  });

  it('is left to the user in a package of a workspace, whose manager installs', () => {
    const workspace = mkdtempSync(join(tmpdir(), 'nest-cluster-workspace-'));
    const cwd = jest.spyOn(process, 'cwd').mockReturnValue(join(workspace, 'shop'));
    try {
      mkdirSync(join(workspace, 'shop'));
      symlinkSync(join(__dirname, '../../../../node_modules'), join(workspace, 'node_modules'), 'junction');
      writeFileSync(join(workspace, 'pnpm-lock.yaml'), '');
      expect(add(application(), STATEFULSET).tasks).toMatchObject([
        { options: { packageManager: 'pnpm' } },
        { options: { options: { steps: [expect.stringContaining(`workspace in ${workspace}`)] } } },
      ]);
    } finally {
      cwd.mockRestore();
      rmSync(workspace, { recursive: true });
    }
  });
});
