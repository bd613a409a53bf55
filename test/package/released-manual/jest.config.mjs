// Runs the specs in the folder RELEASE with the packages and tools of this checkout.
import { fileURLToPath } from 'node:url';
import config from '../../../jest.config.mjs';

const root = fileURLToPath(new URL('../../..', import.meta.url)).replaceAll('\\', '/');
const specs = config.projects.find(({ displayName }) => displayName === 'node');

export default {
  ...JSON.parse(JSON.stringify(specs).replaceAll('<rootDir>/', root)),
  rootDir: process.env.RELEASE,
  roots: ['<rootDir>/test/docs'],
  testMatch: ['**/*.spec.ts'],
  testTimeout: config.testTimeout,
};
