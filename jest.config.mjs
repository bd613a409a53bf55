import { PROJECTS } from './scripts/test-tiers.mjs';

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

const SET_UP = {
  specs: ['test-timeout.cjs'],
  engine: ['test-timeout.cjs', 'engine-backend.ts'],
  PostgreSQL: ['test-timeout.cjs', 'server-backend.ts'],
  Redis: ['test-timeout.cjs', 'server-backend.ts'],
};

/** A path alone must not start servers, which the machine may lack. */
const isSelected = (name) => process.argv.some((word) => word.split('=').at(-1) === name);

export default {
  projects: Object.entries(PROJECTS)
    .filter(([name]) => ['specs', 'engine'].includes(name) || isSelected(name))
    .map(([name, pattern]) => ({
      ...shared,
      displayName: name,
      testRegex: pattern.source,
      setupFilesAfterEnv: SET_UP[name].map((file) => `<rootDir>/test/support/${file}`),
      globals: { SERVER: name },
    })),
  testSequencer: '<rootDir>/test/support/sequencer.cjs',
  coverageProvider: 'v8',
  collectCoverageFrom: [
    'libs/*/src/**/*.ts',
    'apps/*/src/**/*.ts',
    '!**/*.spec.ts',
    '!**/index.ts',
    '!apps/*/src/main.ts',
  ],
};
