import { listPages, readPages } from './pages.js';

it('the pages for users have at most 60,000 words', () => {
  const sections = listPages('start', 'guides', 'reference', 'deploy', 'runbooks');
  const text = readPages('../README', 'index', 'upgrading', 'benchmarks', ...sections);
  // Like `wc -w`, this counts code and the marks of tables too.
  expect(text.match(/\S+/g)?.length).toBeLessThanOrEqual(60_000);
});
