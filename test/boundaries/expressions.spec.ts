/** No text from outside may block a process, so each regular expression of the packages must take linear time. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import { findSlowText } from './expression-growth.js';

const LIBS = join(__dirname, '../../libs');
/** The schematics read the developer's own sources, and the fake servers get their requests from tests. */
const UNEXPOSED = /\.(spec|fixture)\.ts$|schematics|^testing.*kubernetes/;

function listExpressions(path: string): RegExp[] {
  const found: RegExp[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isRegularExpressionLiteral(node) && /[*+]|,\}/.test(node.text)) {
      const end = node.text.lastIndexOf('/');
      found.push(new RegExp(node.text.slice(1, end), node.text.slice(end + 1)));
    }
    ts.forEachChild(node, visit);
  };
  visit(ts.createSourceFile(path, readFileSync(join(LIBS, path), 'utf8'), ts.ScriptTarget.Latest));
  return found;
}

it.each([/^\s+|\s+$/g, /^id=\d*\d*$/])('finds the growth of %s', (expression) => {
  expect(findSlowText(expression)).toBeDefined();
});

it('finds no expression whose time grows faster than its text', () => {
  const expressions = readdirSync(LIBS)
    .flatMap((lib) =>
      readdirSync(join(LIBS, lib, 'src'), { recursive: true }).map((file) => join(lib, 'src', String(file))),
    )
    .filter((path) => /\.c?ts$/.test(path) && !UNEXPOSED.test(path))
    .flatMap((path) => listExpressions(path).map((expression) => ({ path, expression })));
  const slow = expressions.flatMap(({ path, expression }) => {
    const text = findSlowText(expression);
    return text === undefined ? [] : [`${path}: ${String(expression)} on ${JSON.stringify(text)}`];
  });
  expect(slow).toEqual([]);
  expect(expressions.length).toBeGreaterThan(100);
}, 180_000);
