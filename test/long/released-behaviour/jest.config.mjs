// Runs the specs of the release in the folder RELEASE with the packages and tools of this checkout.
import { fileURLToPath } from 'node:url';
import config from '../../../jest.config.mjs';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const inCheckout = (settings) => JSON.parse(JSON.stringify(settings).replaceAll('<rootDir>/', root));
const rootDir = process.env.RELEASE;

export default {
  rootDir,
  projects: config.projects.map((project) => ({
    ...inCheckout(project),
    rootDir,
    testRegex: project.displayName === 'specs' ? '[.]spec[.]ts$' : project.testRegex,
  })),
};
