/** The guides print the code that is compiled and run here. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { listPages, readExample, readPages } from './pages.js';

const fence = (code: string): string => `\`\`\`ts\n${code}\`\`\``;

it.each([
  ['guides/transactions', 'transactions.spec.ts'],
  ['guides/transactions', 'orders/orders.e2e-spec.ts'],
  ['guides/leadership', 'poller-example.ts'],
  ['guides/owners', '../../apps/examples/accounts/src/accounts.ts'],
  ['guides/owners', '../../apps/examples/accounts/src/accounts.controller.ts'],
  ['guides/locks', 'wallets-example.ts'],
  ['guides/websockets', 'socket-io-example.ts'],
  ['guides/websockets', 'graphql-example.ts'],
  ['guides/scaling', 'workers-example.ts'],
  ['patterns/lifecycle', '../package/application/one-process/src/main.ts'],
  ['patterns/one-connection', '../package/application/one-process/src/bot-connection.ts'],
  ['guides/messages', '../package/application/one-process/src/changes.controller.ts'],
  ['guides/messages', '../package/application/one-process/src/progress.controller.ts'],
  ['patterns/request-contexts', 'contexts-example.ts'],
])('%s prints %s', (page, file) => {
  const code = readExample(file).replace('./stubs/nestjs-graphql.js', '@nestjs/graphql');
  expect(readPages(page)).toContain(fence(code));
});

it('the manual prints each file of the folder "printed"', () => {
  const manual = readPages(
    '../README',
    ...listPages('start', 'guides', 'patterns', 'deploy', 'mesh', 'operate', 'runbooks', 'reference'),
  );
  const files = readdirSync(join(__dirname, 'printed'));
  expect(files.filter((file) => !manual.includes(fence(readExample(`printed/${file}`))))).toEqual([]);
});

it('each test of the guides is printed as it runs', () => {
  const guides = readPages(...listPages('guides', 'mesh', 'patterns'));
  const tests: readonly string[] = readExample('guide-tests.spec.ts').match(/^it\([^]*?^\}\);\n/gm) ?? [];
  expect(tests).toHaveLength(readExample('guide-tests.spec.ts').match(/^it\(/gm)?.length ?? -1);
  expect(tests.filter((code) => !guides.includes(fence(code)))).toEqual([]);
});
