/** One seed on an engine: scenarios, each followed by a recovery and a calm time in which nothing may fail. */
import { Logger } from '@nestjs/common';
import type { Report, RunOptions } from '../run.js';
import { EngineFleet } from './engine-fleet.js';
import { ENGINE_SCENARIOS, playMesh } from './engine-scenarios.js';
import { EngineStage, type EngineBuild } from './engine-stage.js';
import { checkFirstLeader } from './recovery-scenarios.js';

/** After this time, the last resets have arrived, and the tickets of ended calls are gone, in milliseconds. */
const SETTLE_MS = 6_000;
const CALM_MS = 10_000;
/** No scenario takes so long, in milliseconds. */
const STUCK_MS = 600_000;

export async function runEngine(seed: number, build: EngineBuild, options: RunOptions): Promise<Report> {
  const { minutes = 3, scenarios: names = Object.keys(ENGINE_SCENARIOS) } = options;
  const unknown = names.find((name) => !Object.hasOwn(ENGINE_SCENARIOS, name));
  if (unknown !== undefined)
    throw new TypeError(`there is no scenario ${unknown}, only ${Object.keys(ENGINE_SCENARIOS).join(', ')}`);
  // The elections log each failed request.
  Logger.overrideLogger(false);
  const stage = new EngineStage(seed, build, options.print);
  const fleet = new EngineFleet(stage);
  const { nodes = stage.pick([1, 2, 3, 3, 4, 5, 11]) } = options;
  let scenarios = 0;
  let isOver = false;
  const startNodes = (): void => {
    while (fleet.running.length < nodes) fleet.start();
  };
  const play = async (): Promise<void> => {
    if (stage.random() < 0.2) await playMesh(fleet, startNodes);
    else {
      startNodes();
      await checkFirstLeader(fleet);
    }
    for (await fleet.recover(); stage.now < minutes * 60_000; scenarios++) {
      await stage.sleep(SETTLE_MS);
      for (const process of fleet.running) process.isExcused = false;
      stage.calmSince = stage.now;
      await stage.sleep(CALM_MS);
      stage.calmSince = Infinity;
      const name = stage.pick(names);
      stage.note(`scenario ${name}`);
      await ENGINE_SCENARIOS[name]?.(fleet);
      await fleet.recover();
    }
  };
  stage.note(`seed ${seed}, ${nodes} nodes, ${stage.hasEras ? 'with' : 'without'} eras`);
  play().then(
    () => (isOver = true),
    (error: unknown) => stage.violate('throws', String(error)),
  );
  const end = minutes * 60_000 + STUCK_MS;
  stage.scheduler.at(end, () => stage.violate('G1', 'a scenario does not end'));
  await stage.scheduler.runWithPromises(end, () => isOver || stage.violation !== undefined);
  return {
    seed,
    violation: stage.violation,
    frames: stage.engine.requests,
    scenarios,
    healedMs: fleet.healedMs,
  };
}
