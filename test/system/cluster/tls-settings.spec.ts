/** Settings of the process for TLS and OpenSSL, which other connections of an application may need. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DemoCluster } from '../../support/demo-cluster.js';

const SYSTEM_POLICY = `nodejs_conf = openssl_init
[openssl_init]
ssl_conf = ssl_section
[ssl_section]
system_default = policy
[policy]
MaxProtocol = TLSv1.2
CipherString = ECDHE-RSA-AES256-GCM-SHA384
Ciphersuites = TLS_CHACHA20_POLY1305_SHA256
`;

it('W1: nodes with different settings for TLS and OpenSSL form a cluster', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'nest-cluster-openssl-'));
  const policy = join(folder, 'openssl.cnf');
  writeFileSync(policy, SYSTEM_POLICY);
  const settings: readonly Readonly<Record<string, string>>[] = [
    { NODE_OPTIONS: '--tls-max-v1.2' },
    { NODE_OPTIONS: '--tls-cipher-list=ECDHE-RSA-AES256-GCM-SHA384' },
    { NODE_OPTIONS: `--openssl-config=${policy}` },
    { NODE_OPTIONS: '--use-openssl-ca', NODE_TLS_REJECT_UNAUTHORIZED: '0' },
  ];
  const cluster = DemoCluster.of(await DemoCluster.environment(settings.length));
  try {
    for (const [index, setting] of settings.entries()) cluster.add(`n${index}@test`, setting);
    await cluster.settled();
  } finally {
    await cluster.stop();
    rmSync(folder, { recursive: true, force: true });
  }
});
