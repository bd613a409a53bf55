/** etcd as people run it: few rights, client certificates, learners and a quota. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { Agent, request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createSecureContext } from 'node:tls';
import { promisify } from 'node:util';
import { etcdEngine, etcdStore, type EtcdFetch } from '@nest-cluster/etcd';
import { documented } from '../../system/engines/documented.js';
import { byEtcd, SHORT_LEASE } from '../../system/engines/engines.js';
import {
  describeEtcd,
  ETCD,
  startEtcd,
  startEtcdWithLearner,
  urlOf,
} from '../../system/engines/etcd-server.js';
import { Scope, useEverything, workTogether, works } from '../../system/engines/nodes.js';
import { describeWith, installedProgram, ServerProcess } from '../../system/engines/server-process.js';

const ETCDCTL = installedProgram('etcdctl', '/usr/local/kubebuilder/bin');
const OPENSSL = installedProgram('openssl');

describeEtcd('etcd in operation', () => {
  const scope = Scope.ofEachTest();

  it('passes over a learner among the endpoints', async () => {
    const servers = (await startEtcdWithLearner()).map((server) => scope.own(server));
    await works(await scope.node(byEtcd({ endpoints: servers.map(urlOf) }, SHORT_LEASE)));
  });

  it('does not claim that the write which uses up the quota was not written', async () => {
    const flags = documented('--auto-compaction').flatMap((line) => line.split(' ').slice(1));
    const server = scope.own(await startEtcd('--quota-backend-bytes=1000000', ...flags));
    const { store } = await scope.node({ store: etcdStore({ endpoints: [urlOf(server)] }) });
    await store.whenReady();
    await expect(store.set('a', 'x'.repeat(1_000_000))).rejects.toThrow(
      /may have been written.*disarm the alarm/,
    );
  });

  describeWith('etcdctl and openssl', ETCDCTL !== undefined && OPENSSL !== undefined)(
    'with users and client certificates',
    () => {
      it('needs only the documented rights, and names a common name as the cause', async () => {
        const cwd = await mkdtemp(join(tmpdir(), 'engine-'));
        scope.defer(() => rm(cwd, { recursive: true }));
        const run = (program = '', line = '') => promisify(execFile)(program, line.split(' '), { cwd });
        const issue = (name: string, more: string) =>
          run(
            OPENSSL,
            `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout ${name}.key -out ${name}.crt ${more}`,
          );
        await issue('ca', '-subj /CN=ca');
        for (const field of ['O', 'CN'])
          await issue(
            field,
            `-subj /${field}=shop -CA ca.crt -CAkey ca.key -addext subjectAltName=IP:127.0.0.1`,
          );
        const at = (port: number) => `https://127.0.0.1:${port}`;
        const control = (port: number, line: string) =>
          run(ETCDCTL, `--endpoints ${at(port)} --cacert ca.crt --cert O.crt --key O.key ${line}`);
        const { port } = scope.own(
          await ServerProcess.start({
            program: ETCD ?? '',
            args: (own) => [
              `--listen-client-urls=${at(own)}`,
              `--advertise-client-urls=${at(own)}`,
              '--listen-peer-urls=http://127.0.0.1:0',
              `--cert-file=${cwd}/O.crt`,
              `--key-file=${cwd}/O.key`,
              `--trusted-ca-file=${cwd}/ca.crt`,
              '--client-cert-auth',
              '--bcrypt-cost=4',
            ],
            isReady: (own) => control(own, 'endpoint health').then(() => true),
          }),
        );
        // Without a password, the command asks for one.
        const lines = documented('etcdctl role')
          .join('\n')
          .replaceAll('etcdctl ', '')
          .replace('user add shop', '$&:secret')
          .split('\n');
        for (const line of [...lines, 'user add root:root', 'user grant-role root root', 'auth enable'])
          await control(port, line);
        const accessBy = (name: string) => {
          const [ca, cert, key] = ['ca.crt', `${name}.crt`, `${name}.key`].map((file) =>
            readFileSync(join(cwd, file)),
          );
          // Otherwise each connection would parse the key again.
          const agent = new Agent({ keepAlive: true, secureContext: createSecureContext({ ca, cert, key }) });
          scope.defer(() => agent.destroy());
          const fetch: EtcdFetch = (url, { body, ...options }) =>
            new Promise((resolve, reject) => {
              request(url, { ...options, agent }, (answer) =>
                resolve({ status: answer.statusCode ?? 0, body: answer }),
              )
                .on('error', reject)
                .end(body);
            });
          return { endpoints: [at(port)], username: 'shop', password: 'secret', fetch };
        };

        const mesh = await scope.node(byEtcd(accessBy('O'), SHORT_LEASE));
        await useEverything(mesh);
        await mesh.stop();
        const engine = etcdEngine({
          url: `etcds://shop:secret@127.0.0.1:${port}`,
          fetch: accessBy('O').fetch,
          ...SHORT_LEASE,
        });
        await workTogether(await scope.replicas([engine, engine]));
        expect(scope.lines.filter((line) => line.includes('permission'))).toEqual([]);
        const { store } = await scope.node({ store: etcdStore(accessBy('CN')) });
        await expect(store.set('a', 1)).rejects.toThrow('without a common name');
      });
    },
  );
});
