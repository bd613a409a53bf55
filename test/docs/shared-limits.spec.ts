import { readFileSync } from 'node:fs';
import { join } from 'node:path';

it.each([
  ['sessions', 'sessions'],
  ['rate-limiter', 'locks'],
  ['permits', 'locks'],
])('the guide to %s shows code that is compiled here', (name, page) => {
  const code = readFileSync(join(__dirname, `${name}-example.ts`), 'utf8');
  expect(readFileSync(join(__dirname, `../../docs/guides/${page}.md`), 'utf8')).toContain(code);
});
