// Runs the specs of the release in the folder RELEASE with the packages and tools of this checkout.
import { fileURLToPath } from 'node:url';
import config from '../../../jest.config.mjs';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const inCheckout = (settings) => JSON.parse(JSON.stringify(settings).replaceAll('<rootDir>/', root));
const rootDir = process.env.RELEASE;

/** Up to 0.4.0, the name of a spec did not tell that it also runs on an engine. */
const ON_ALL_BACKENDS = [
  'libs/testing/src/cluster/(coordination|crons|jobs|keep-ttl|locks|messages|schedules|streams-and-patterns)',
  'libs/testing/src/cluster/(job-deploys|permits|rate-limiter|schedule-options)',
  '(libs/session/src/cluster|test/integration/web)-sessions',
  'libs/(graphql/src/cluster-pub-sub|locks/src/lock-store)',
  'test/integration/(application-code|cache|cache-loader|socket-io-servers|throttler)',
].map((pattern) => `/${pattern}[.]spec[.]ts$`);

export default {
  rootDir,
  projects: config.projects.map((project) => ({
    ...inCheckout(project),
    rootDir,
    testRegex: [project.testRegex, ...ON_ALL_BACKENDS],
  })),
};
