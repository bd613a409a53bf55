/** A run of one seed with `--deploys`: acts under load, each followed by a check of all that was acknowledged (V1 to V11). */
import { isUp, seededRandom } from '@nest-cluster/protocol';
import { oneLeader } from '../checkers/l1-one-leader.js';
import type { FullImplementation } from '../product.js';
import { LockClients } from '../registers/lock-clients.js';
import type { Report, RunOptions } from '../run.js';
import { pick } from '../settings.js';
import { Trace } from '../trace.js';
import { World } from '../world.js';
import { ACTS, type Act } from './acts.js';
import type { DeployNode } from './deploy-node.js';
import { deploymentOf, deploySettings, machineConfig, SINGLE_HOST } from './deployment.js';
import { DISK_ACTS } from './disk-acts.js';
import { areOnSingleHost, SINGLE_HOST_ACTS } from './single-host-acts.js';
import { Ledger } from './ledger.js';
import { tokenSurvives } from './token-survives.js';
import { Platform, type Steps } from './platform.js';
import { RegisterClients } from '../registers/register-clients.js';
import { EVIDENCE_ACTS } from './evidence-acts.js';
import { LOCK_AGES } from './lock-ages.js';
import { LEASE_BEHIND_CUT, watchHolderRights, watchTickRights } from './tick-rights.js';

const PACE_MS = 100;
/** Longer than nodes wait for voters that are cut off, in milliseconds. */
const LONG_LOCK_MS = 60_000;
/** Longer than a call waits for its answer, in milliseconds. */
const QUIET_MS = 6_000;

export function runDeploys(seed: number, implementation: FullImplementation, options: RunOptions): Report {
  const { print, showsMessages } = options;
  const deployment = areOnSingleHost(options.scenarios) ? SINGLE_HOST : deploymentOf(seed, options.disk);
  const settings = deploySettings(seed, deployment, options);
  print?.(`seed ${seed} ${JSON.stringify({ ...deployment, network: settings.network })}`);
  const world = new World(
    settings,
    { createMachine: (config, now) => implementation.createMachine(machineConfig(deployment, config), now) },
    print && new Trace(print, showsMessages),
  );
  const director = new Director(
    new Platform(world, deployment, new Ledger(world, implementation.registers), implementation),
    implementation,
  );
  try {
    for (const ms of director.play(settings.minutes * 60_000)) {
      world.scheduler.run(world.scheduler.now + ms, () => world.violation !== undefined);
      if (world.violation) break;
    }
  } catch (error) {
    world.violate('throws', error instanceof Error ? (error.stack ?? error.message) : String(error));
  }
  return {
    seed,
    violation: world.violation,
    frames: world.network.frames,
    scenarios: director.played,
    healedMs: director.healedMs,
  };
}

class Director {
  played = 0;
  healedMs = 0;
  private isLoading = false;
  private calls = 0;
  private readonly locks: LockClients;
  private readonly clients: RegisterClients;

  constructor(
    private readonly platform: Platform,
    implementation: FullImplementation,
  ) {
    const { world, ledger } = platform;
    const leaders = oneLeader(world);
    world.checkers.all.push(platform, {
      mayLead: (process) => (ledger.harm === 'split' ? undefined : leaders.mayLead?.(process)),
    });
    world.checkers.all.push(tokenSurvives(platform));
    if (platform.deployment.hasEngine) {
      watchTickRights(platform, implementation.registers.mayStandIn);
      watchHolderRights(platform, implementation.registers.mayStartTicks);
    }
    this.clients = new RegisterClients(
      world,
      seededRandom(world.settings.seed ^ 0x7e),
      implementation.registers,
      () => false,
    );
    this.locks = new LockClients(world, world.random, implementation.registers, () => platform.nodes);
  }

  *play(untilMs: number): Steps {
    const { platform } = this;
    const { world, ledger, deployment } = platform;
    yield* platform.ready(platform.start(deployment.size ?? 3));
    this.load();
    const acts = [
      ...(deployment.voters ? [] : ACTS),
      ...(deployment.hasDisks ? [...DISK_ACTS, ...DISK_ACTS] : []),
      ...EVIDENCE_ACTS,
      LOCK_AGES,
      LEASE_BEHIND_CUT,
      ...(deployment.singleHost ? SINGLE_HOST_ACTS : []),
    ];
    for (; world.scheduler.now < untilMs; this.played++) {
      const suited = acts.filter(
        (act) => (act.applies?.(platform) ?? true) && (world.settings.scenarios?.includes(act.name) ?? true),
      );
      if (suited.length === 0) return;
      const act = pick(suited, world.random);
      const before = platform.nodes;
      world.trace?.fault(world.scheduler.now, `scenario: ${act.name}`);
      ledger.begin(act.harm);
      this.clients.startPhase();
      this.isLoading = true;
      yield 1_000;
      yield* act.run(platform);
      yield* this.settle(act);
      ledger.check(
        platform.nodes,
        before.some(
          ({ ended, disk }) =>
            !ended || (disk?.hasDamagedFiles === false && platform.nodes.some((node) => node.disk === disk)),
        ),
      );
      // Overwrites and deletes must be linearizable, unless the user was told of a loss.
      if (act.harm !== 'cut' && ledger.hasReport) this.clients.mayLose();
      this.clients.healed(platform.nodes.slice(0, 1));
      while (!this.clients.isReached) yield 20;
    }
  }

  private *settle(act: Act): Steps {
    const { platform } = this;
    const { world, deployment } = platform;
    const since = world.scheduler.now;
    platform.isolate([]);
    // Lost disks may return, so nodes wait for them.
    const mayRecover = deployment.hasDisks
      ? act.harm === 'loss'
      : act.needsOperator === true && !deployment.hasEngine && deployment.lostMajority === 'operator';
    const served = new Set<DeployNode>();
    let askAt = 0;
    yield* platform.until('serving', () => {
      const behind = platform.nodes.find((node) => !this.seesAll(node));
      if (behind) return behind;
      if (world.scheduler.now >= askAt) {
        askAt = world.scheduler.now + 1_000;
        if (mayRecover && world.scheduler.now > since + 10_000) this.recover();
        for (const node of platform.nodes.filter(({ isResponsive }) => isResponsive))
          node.call({ type: 'read', key: 'store:any' }, ({ type }) => type === 'done' && served.add(node));
      }
      return platform.nodes.find((node) => !served.has(node) || !node.isReady || node.status.isStalled);
    });
    this.healedMs = Math.max(this.healedMs, world.scheduler.now - since);
    yield 1_000;
    this.isLoading = false;
    yield QUIET_MS;
    for (const host of world.hosts) host.lost = false;
  }

  private seesAll({ process }: DeployNode): boolean {
    const up = process.view().members.filter(isUp);
    const { nodes } = this.platform;
    return (
      up.length === nodes.length &&
      nodes.every((other) =>
        up.some(({ node, seen }) => seen && node.incarnation === other.process.info.incarnation),
      )
    );
  }

  /** Does what the log of a node says. */
  private recover(): void {
    for (const node of this.platform.some(1)) {
      const { process } = node;
      const ended = process.view().voting?.missing ?? [];
      if (ended.length === 0) return;
      this.platform.world.disturbed(`${process.info.name} recovers without ${ended.join(' ')}`);
      node.recover(ended);
    }
  }

  private load(): void {
    const { world, ledger, nodes, deployment } = this.platform;
    const node: DeployNode | undefined = pick(
      nodes.filter(({ isResponsive }) => isResponsive),
      world.random,
    );
    if (node && this.isLoading) {
      // Two clusters each grant their locks.
      if (world.random() < 0.15 && ledger.harm !== 'split')
        this.locks.act(node, deployment.hasEngine && world.random() < 0.3 ? LONG_LOCK_MS : undefined);
      else ledger.act(node);
      if (++this.calls % 2 === 0) this.clients.act(node);
    }
    world.scheduler.in(-PACE_MS * Math.log(1 - world.random()), () => this.load());
  }
}
