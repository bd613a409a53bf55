/** After a change of the template, `UPDATE_MANIFESTS=1 npm test -- manifests` writes `deploy/` again. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { renderExamples } from './manifests.js';

const ROOT = join(__dirname, '../../../../..');

it('the manifests in deploy/ are those of the template', () => {
  const rendered = renderExamples();
  if (process.env['UPDATE_MANIFESTS'])
    for (const [path, text] of Object.entries(rendered)) {
      mkdirSync(dirname(join(ROOT, path)), { recursive: true });
      writeFileSync(join(ROOT, path), text);
    }
  const paths = readdirSync(join(ROOT, 'deploy'), { recursive: true, encoding: 'utf8' })
    .map((path) => `deploy/${path.replaceAll('\\', '/')}`)
    .filter((path) => /^deploy\/.+\/.+\.yaml$/u.test(path));
  expect(Object.fromEntries(paths.map((path) => [path, readFileSync(join(ROOT, path), 'utf8')]))).toEqual(
    rendered,
  );
});
