/** The manual's recipe for errors, with Sentry's real SDK and a transport that sends nothing (N14). */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { transformSync } from '@swc/core';
import { installDependencies } from '../../package/application/build.js';
import { readPages } from '../../docs/pages.js';
import { Scope } from '../../system/engines/nodes.js';
import { describePostgres, PostgresServer, urlOf } from '../../system/engines/postgres-server.js';

const scope = Scope.ofEachTest();

describePostgres('Sentry', () => {
  it('gets the errors of a job, a schedule and a message with their stacks', async () => {
    const [, recipe = ''] = /```ts\n([^]*?)```/.exec(readPages('operate/monitoring')) ?? [];
    const { code } = transformSync(recipe, {
      swcrc: false,
      jsc: { target: 'es2022', parser: { syntax: 'typescript', decorators: true } },
    });
    const sdk = join(installDependencies('../../long/package/sentry'), 'sdk.mjs');
    writeFileSync(sdk, "export * from '@sentry/nestjs';");
    const server = scope.own(await PostgresServer.start());
    const { stdout } = await promisify(execFile)(
      process.execPath,
      [join(__dirname, '../../programs/sentry-node.mjs'), pathToFileURL(sdk).href, code],
      {
        env: { CLUSTER_ENGINE: urlOf(server.port) },
        timeout: 60_000,
      },
    );
    expect(JSON.parse(stdout)).toEqual({
      job: ['invoices', 'invoices failed', 'Shop.work'],
      schedule: ['charge', 'order-7 failed', 'Shop.work'],
      message: ['Shop.work()', 'price failed', 'Shop.work'],
    });
  }, 200_000);
});
