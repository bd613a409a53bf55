/** A real process that runs for a Kubernetes Lease, and reports its work. */
import { fork, type ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import type { ApiServer } from './api-server.js';
import { LEASE_SECONDS } from './lease-node.js';

interface Report {
  readonly name: string;
  readonly at?: number;
  readonly acquired?: number;
  readonly lost?: number;
  readonly reason?: string;
  readonly worked?: number;
  readonly started?: true;
  readonly stopped?: true;
}

const children: ChildProcess[] = [];

export class Candidate {
  readonly reports: Report[] = [];
  private readonly process: ChildProcess;

  constructor(
    server: ApiServer,
    readonly name: string,
  ) {
    const script = join(__dirname, 'lease-candidate.mjs');
    const { kubeConfigFile, namespace } = server;
    const env = { ...process.env, KUBECONFIG: kubeConfigFile, CLUSTER_KUBERNETES_NAMESPACE: namespace };
    this.process = fork(script, [name, 'shop', String(LEASE_SECONDS)], { env, execArgv: [] });
    this.process.on('message', (report: Report) => void this.reports.push(report));
    children.push(this.process);
  }

  signal(signal: NodeJS.Signals): void {
    this.process.kill(signal);
  }

  get works(): readonly Required<Pick<Report, 'worked' | 'at'>>[] {
    return this.reports.flatMap(({ worked, at }) =>
      worked !== undefined && at !== undefined ? [{ worked, at }] : [],
    );
  }

  get token(): number {
    return this.reports.findLast(({ acquired }) => acquired !== undefined)?.acquired ?? 0;
  }
}

/** No process worked with an older token after another one had used a newer one (L1, L3). */
export function expectOneAtATime(candidates: readonly Candidate[]): void {
  const works = candidates.flatMap(({ works }) => works).sort((a, b) => a.at - b.at);
  const tokens = works.map(({ worked }) => worked);
  expect(tokens).toEqual([...tokens].sort((a, b) => a - b));
  const byToken = new Map<number, string>();
  for (const { name, works } of candidates) {
    for (const { worked } of works) {
      expect(byToken.get(worked) ?? name).toBe(name);
      byToken.set(worked, name);
    }
  }
}

export function killCandidates(): void {
  for (const child of children.splice(0)) child.kill('SIGKILL');
}
