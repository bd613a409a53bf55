/** Runs one scenario on its own cluster, and checks its history by the usual rules. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { check } from '../checkers/index.js';
import { StoreClients } from '../clients/store-clients.js';
import { Recorder } from '../history/recorder.js';
import type { Profile } from '../history/records.js';
import { ChaosCluster } from '../lab/cluster.js';
import { heal } from '../nemesis/run-phase.js';
import { Random } from '../random.js';
import { watch, type RoundSettings, type RunResult } from '../round.js';
import { settle } from '../settle.js';
import { ScenarioCluster } from './scenario-cluster.js';
import type { Scenario } from './scenario.js';

const DEFAULTS: Omit<Profile, 'hosts'> = { recovery: 'automatic', minority: 'available', voters: 'size' };

export async function runScenario(
  scenario: Scenario,
  settings: RoundSettings,
  attempt: number,
): Promise<RunResult> {
  const { network, main, folder, room, print } = settings;
  mkdirSync(folder, { recursive: true });
  const path = join(folder, 'history.jsonl');
  const recorder = new Recorder(path);
  const profile = { ...DEFAULTS, ...scenario.profile };
  recorder.add({ type: 'setup', seed: 0, profile, what: scenario.title });
  const cluster = new ChaosCluster(network, { profile, main, folder, env: scenario.env }, recorder);
  watch(cluster, recorder);
  const users = new StoreClients(cluster, recorder);
  const steps = new ScenarioCluster(cluster, users, recorder, print, attempt);
  try {
    const settling = { random: new Random(1), deciding: 'merge' as const, room };
    for (const host of cluster.hosts) cluster.start(host);
    await heal(cluster, recorder);
    await settle(cluster, recorder, users, settling);
    await scenario.run(steps).catch((error: unknown) => {
      steps.broken.push({ rule: 'step', what: error instanceof Error ? error.message : String(error) });
    });
    if (scenario.isSettled) {
      await heal(cluster, recorder);
      const { healedAt, greenAt, equalAt } = await settle(cluster, recorder, users, settling);
      const after = (t: number | null) => (t === null ? 'never' : `${((t - healedAt) / 1000).toFixed(1)} s`);
      print(`  healed: green after ${after(greenAt)}, equal after ${after(equalAt)}`);
      await scenario.after?.(steps);
    }
  } finally {
    await cluster.close();
    recorder.close();
  }
  const entries = recorder.all();
  return {
    violations: [...check(entries), ...steps.broken],
    history: path,
    operations: entries.filter(({ type }) => type === 'operation').length,
    entries: entries.length,
  };
}
