// A spec's folder tells what it needs. scripts/test.ts selects the projects of each command.
const shared = {
  // All projects then share one cache of transformed files.
  id: 'nest-cluster',
  testEnvironment: '<rootDir>/test/support/environment.cjs',
  modulePathIgnorePatterns: ['<rootDir>/.*/dist/', '<rootDir>/dist/'],
  moduleNameMapper: {
    '^@nest-cluster/([^/]+)/(internal|engine)$': '<rootDir>/libs/$1/src/$2.ts',
    '^@nest-cluster/([^/]+)$': '<rootDir>/libs/$1/src/index.ts',
    // This package names its file only for `import`.
    '^connect-redis$': '<rootDir>/node_modules/connect-redis/dist/connect-redis.js',
    '^(\\.{1,2}/.*)\\.js$': ['$1', '$1.js'],
    '^(\\.{1,2}/.*)\\.cjs$': ['$1.cjs', '$1.cts'],
  },
  transform: { '\\.(ts|cts|mjs|js)$': '<rootDir>/test/support/transform.cjs' },
  transformIgnorePatterns: [],
};

function defineProject(name, folders, settings = {}) {
  return { ...shared, displayName: name, testMatch: [`<rootDir>/${folders}/**/*.spec.ts`], ...settings };
}

function defineServer(name) {
  return defineProject(name, 'test/backends', {
    setupFilesAfterEnv: ['<rootDir>/test/support/server-backend.ts'],
    globals: { SERVER: name },
  });
}

export default {
  projects: [
    defineProject('node', '{libs,apps,test/!(system|package|long)}', {
      testPathIgnorePatterns: ['/alone/', '/node_modules/'],
    }),
    defineProject('engine', 'test/backends', {
      setupFilesAfterEnv: ['<rootDir>/test/support/engine-backend.ts'],
    }),
    defineServer('PostgreSQL'),
    defineServer('Redis'),
    defineProject('system', 'test/{system,package}'),
    defineProject('long', 'test/long/!(alone)'),
    defineProject('alone', '{test/long,libs/*/test}/alone', {
      runner: '<rootDir>/test/support/serial-runner.cjs',
      globals: { RUNS_ALONE: true },
    }),
  ],
  reporters: ['default', '<rootDir>/test/support/reporter.cjs'],
  // Tests wait for conditions and report the missing one. A short timeout would end them before that on a busy machine.
  testTimeout: 600_000,
  coverageProvider: 'v8',
  collectCoverageFrom: [
    'libs/*/src/**/*.ts',
    'apps/*/src/**/*.ts',
    '!**/*.spec.ts',
    '!**/index.ts',
    '!apps/*/src/main.ts',
  ],
};
