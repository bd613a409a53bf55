import { globSync } from 'node:fs';
import { join } from 'node:path';
import { readPages } from './pages.js';

/** The pages for maintainers, and what the build of the site adds. */
const OTHERS = ['internals', 'architecture.md', 'api', 'node_modules'];

it('the pages for users have at most 60,000 words', () => {
  const files = globSync('**/*.md', { cwd: join(__dirname, '../../docs'), exclude: OTHERS });
  const pages = files.map((file) => file.replace(/\.md$/, ''));
  expect(pages).toEqual(expect.arrayContaining(['index', 'mesh/disks', 'reference/errors']));
  // Like `wc -w`, this counts code and the marks of tables too.
  expect(readPages('../README', ...pages).match(/\S+/g)?.length).toBeLessThanOrEqual(60_000);
});
