/** The recipes for PostgreSQL and Redis agree with "Choose a setup". */
import { readPages } from './pages.js';

const [, SETUP = ''] =
  /## Any number of nodes on an engine[^]*?```dotenv\n([^`]*)/.exec(readPages('start/choose-a-setup')) ?? [];
const VARIABLES: readonly string[] = SETUP.match(/^CLUSTER_\w+/gm) ?? [];

it.each(['Docker Compose', 'Heroku', 'Cloud Run', 'Managed platforms'])(
  'the recipe "%s" has each variable of the recommended setup',
  (heading) => {
    const recipe = readPages('deploy/platforms')
      .split('\n## ')
      .find((section) => section.startsWith(heading));
    expect(VARIABLES.filter((variable) => !recipe?.includes(variable))).toEqual([]);
  },
);

it.each([
  ...['kubernetes', 'one-url'].map((name) => `deploy/${name}`),
  '../libs/postgres/README',
  '../libs/redis/README',
])('%s has each variable of the recommended setup', (page) => {
  expect(VARIABLES).toContain('CLUSTER_ENGINE');
  expect(VARIABLES.filter((variable) => !readPages(page).includes(variable))).toEqual([]);
});
