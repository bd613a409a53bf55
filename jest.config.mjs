const shared = {
  testEnvironment: 'node',
  modulePathIgnorePatterns: ['<rootDir>/.*/dist/'],
  moduleNameMapper: {
    '^@nest-cluster/([^/]+)/(internal|engine)$': '<rootDir>/libs/$1/src/$2.ts',
    '^@nest-cluster/([^/]+)$': '<rootDir>/libs/$1/src/index.ts',
    '^(\\.{1,2}/.*)\\.js$': ['$1', '$1.js'],
    '^(\\.{1,2}/.*)\\.cjs$': ['$1.cjs', '$1.cts'],
  },
  transform: { '\\.(ts|cts|mjs|js)$': '<rootDir>/test/support/transform.cjs' },
  transformIgnorePatterns: [],
  // Jest looks up each global through an interceptor. Simulations need half the time without it.
  sandboxInjectedGlobals: ['Math', 'Infinity', 'Number', 'Map', 'Set', 'Object', 'Array'],
};

const room = (name, settings = {}) => ({
  ...shared,
  displayName: name,
  testMatch: [`<rootDir>/test/${name}/**/*.spec.ts`],
  ...settings,
});

// Real-time tests need more time on a busy machine. They wait for conditions and report the missing one.
// Jest's default timeout of 5 s would end them before that.
const real = { setupFilesAfterEnv: ['<rootDir>/test/support/test-timeout.cjs'] };
const background = { setupFilesAfterEnv: ['<rootDir>/test/support/background-timeout.cjs'] };

export default {
  projects: [
    room('unit', { ...real, testMatch: ['<rootDir>/{libs,apps}/*/src/**/*.spec.ts'] }),
    room('boundaries'),
    room('docs', real),
    room('simulation', background),
    room('integration', real),
    room('cluster', real),
    room('hosts', real),
    room('chaos', real),
    room('browser', real),
    room('package', background),
    room('long', real),
  ],
  coverageProvider: 'v8',
  collectCoverageFrom: [
    'libs/*/src/**/*.ts',
    'apps/*/src/**/*.ts',
    '!**/*.spec.ts',
    '!**/index.ts',
    '!apps/*/src/main.ts',
  ],
};
