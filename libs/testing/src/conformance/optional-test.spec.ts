import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { optionalTests } from './optional-test.js';

describe('an example', () => {
  const test = optionalTests(5_000);
  test('that ends early', async () => ({ doesNotApply: 'it is an example' }));
  test('that runs', async () => expect(test).toBeDefined());
});

it('makes Jest report a test that does not apply as skipped, with the reason', async () => {
  const args = [
    'node_modules/jest/bin/jest.js',
    '--json',
    '-t',
    '^an example',
    '--runTestsByPath',
    __filename,
  ];
  const { stdout } = await promisify(execFile)(process.execPath, args, {
    cwd: join(__dirname, '../../../..'),
  });
  expect(JSON.parse(stdout).testResults[0].assertionResults.slice(0, 2)).toMatchObject([
    { status: 'pending', title: 'that ends early (does not apply: it is an example)' },
    { status: 'passed', title: 'that runs' },
  ]);
});
