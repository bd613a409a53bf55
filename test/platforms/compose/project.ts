/** One Compose project with its own name and secrets, and its witness. */
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeRelease } from '../applications.js';
import { keepEvidence } from '../evidence.js';
import type { Tool } from '../tool.js';
import { Trial, type Release } from '../trial.js';
import { Witness } from '../witness/witness.js';
import type { ComposeSetup } from './setups.js';

const makeSecret = (): string => randomBytes(32).toString('hex');

export class Project {
  readonly id = `platforms-${randomBytes(4).toString('hex')}`;
  compose: Tool;
  private trial: Trial | undefined;

  constructor(
    private readonly name: string,
    private readonly docker: Tool,
    private readonly setup: ComposeSetup,
    private readonly folder: string,
  ) {
    const secret = makeSecret();
    const env = { CLUSTER_SECRET: secret, REPLICA_SECRET: secret, CLUSTER_MANAGEMENT_TOKEN: makeSecret() };
    this.compose = docker.extend(['compose', '--project-name', this.id, '--file', setup.file], {
      cwd: folder,
      env,
    });
  }

  /** Creates the containers and the network, and starts only the witness. */
  async beginTrial(): Promise<Trial> {
    await this.compose.run('up', '--no-start');
    const options = [
      '--name',
      `${this.id}-witness`,
      '--network',
      `${this.id}_default`,
      '--network-alias',
      'witness',
    ];
    const witness = await Witness.start((command) =>
      this.docker.start('run', '--interactive', ...options, 'node:26-alpine', ...command),
    );
    const url = this.setup.other === 'nginx' ? 'http://nginx' : 'http://app:3000';
    this.trial = new Trial(this.name, witness, { url, nodes: 3, keepsData: this.setup.keepsData });
    return this.trial;
  }

  start(...args: readonly string[]): Promise<string> {
    return this.compose.run('up', '--detach', ...args);
  }

  async deploy(release: Release): Promise<void> {
    const { isMounted } = this.setup;
    writeRelease(join(this.folder, isMounted ? 'dist/ledger/release.js' : 'src/ledger/release.ts'), release);
    await (isMounted ? this.start('--force-recreate', '--no-deps', 'app') : this.start('--build'));
  }

  /** From the next start on, each service is also on this network. Behind a proxy, nginx needs no port of the host. */
  joinNetwork(network: string): void {
    const { other } = this.setup;
    const networks = 'networks: { proxy: {}, default: {} }';
    const services = ['app', ...(other ? [other] : [])].map(
      (name) => `  ${name}: { ${networks}${name === 'nginx' ? ', ports: !reset []' : ''} }\n`,
    );
    const file = join(this.folder, `${this.id}.yaml`);
    writeFileSync(
      file,
      `services:\n${services.join('')}networks:\n  proxy: { name: ${network}, external: true }\n`,
    );
    this.compose = this.compose.extend(['--file', file]);
  }

  keepEvidence(): Promise<void> {
    const outputs = [this.compose.run('ps', '--all'), this.compose.run('logs', '--timestamps')];
    return keepEvidence(this.name, this.trial?.witness, outputs);
  }

  async remove(): Promise<void> {
    this.trial?.stop();
    await this.docker.run('rm', '--force', `${this.id}-witness`).catch(() => undefined);
    await this.compose.run('down', '--volumes', '--rmi', 'local', '--timeout', '0');
  }
}
