/**
 * The faults. Each one starts, lasts for some time, and is stopped. Each has its own source of random
 * numbers, so a seed reproduces the run.
 */
import { block } from '../clients/block.js';
import { call } from '../clients/http.js';
import { among, between } from '../lab/links.js';
import type { Random } from '../random.js';
import { hold } from '../until.js';
import { DISK_FAULTS } from './disk-faults.js';
import type { FaultTarget } from './fault-target.js';

/** Ends the fault. Resolves when the affected processes run again. */
export type Stop = () => void | Promise<void>;

export interface Started {
  readonly detail: string;
  readonly stop: Stop;
}

export interface Fault {
  /** Relative frequency. */
  readonly weight: number;
  /** Minimum and maximum duration, in milliseconds. */
  readonly lastsMs: readonly [number, number];
  readonly start: (target: FaultTarget, random: Random) => Started | Promise<Started>;
}

const HALF_MIN_S = 0.3;
const FLAP_MS = [300, 3_000] as const;
const LOSS_PERCENT = [5, 30] as const;
const CLOCK_OFF_MS = [500, 120_000] as const;
const BLOCK_MS = [1_000, 10_000] as const;

export const FAULTS = {
  halves: {
    weight: 3,
    lastsMs: [2_000, 20_000],
    start: (target, random) => {
      const [one, other] = halves(target, random);
      return { detail: `${shown(one)} | ${shown(other)}`, stop: target.cut(one, other) };
    },
  },
  thirds: {
    weight: 1,
    lastsMs: [4_000, 15_000],
    start: (target, random) => {
      const sides: number[][] = [[], [], []];
      random.shuffle(target.hosts).forEach((host, at) => sides[at % sides.length]?.push(host));
      return { detail: sides.map(shown).join(' | '), stop: target.cut(...sides) };
    },
  },
  // Each host reaches two neighbours, and none reaches all.
  ring: {
    weight: 1,
    lastsMs: [4_000, 15_000],
    start: (target, random) => {
      const order = random.shuffle(target.hosts);
      const next = (at: number) => order[(at + 1) % order.length];
      const kept = new Set(order.flatMap((host, at) => [`${host}>${next(at)}`, `${next(at)}>${host}`]));
      const cut = among(order).filter((way) => !kept.has(way.join('>')));
      return { detail: order.join('-'), stop: target.addFault({ cut, lossy: [] }) };
    },
  },
  // Two halves, with one host that reaches both.
  bridge: {
    weight: 1,
    lastsMs: [4_000, 15_000],
    start: (target, random) => {
      const [middle, ...rest] = random.shuffle(target.hosts);
      const half = Math.ceil(rest.length / 2);
      const [one, other] = [rest.slice(0, half), rest.slice(half)];
      return { detail: `${shown(one)} -${middle}- ${shown(other)}`, stop: target.cut(one, other) };
    },
  },
  oneWay: {
    weight: 2,
    lastsMs: [2_000, 12_000],
    start: (target, random) => {
      const cut = random.shuffle(among(target.hosts)).slice(0, 1 + random.below(target.hosts.length));
      return {
        detail: cut.map((way) => way.join('>')).join(' '),
        stop: target.addFault({ cut, lossy: [] }),
      };
    },
  },
  isolatedLeader: {
    weight: 2,
    lastsMs: [3_000, 15_000],
    start: async (target, random) => {
      const host = (await target.leader()) ?? random.pick(target.hosts);
      const rest = target.hosts.filter((other) => other !== host);
      return { detail: String(host), stop: target.cut([host], rest) };
    },
  },
  flapping: {
    weight: 2,
    lastsMs: [4_000, 15_000],
    start: (target, random) => {
      const [one, other] = halves(target, random);
      return { detail: `${shown(one)} | ${shown(other)}`, stop: flap(target, random, one, other) };
    },
  },
  loss: {
    weight: 2,
    lastsMs: [3_000, 15_000],
    start: (target, random) => {
      const percent = Math.round(random.between(...LOSS_PERCENT));
      const lossy = among(target.hosts).map((way) => [way, percent] as const);
      return { detail: `${percent} %`, stop: target.addFault({ cut: [], lossy }) };
    },
  },
  kill: {
    weight: 2,
    lastsMs: [100, 8_000],
    start: (target, random) => down(target, random.pick(target.hosts), 'SIGKILL', false),
  },
  restart: {
    weight: 2,
    lastsMs: [0, 3_000],
    start: (target, random) => down(target, random.pick(target.hosts), 'SIGTERM', false),
  },
  restartRenamed: {
    weight: 1,
    lastsMs: [0, 3_000],
    start: (target, random) =>
      down(target, random.pick(target.hosts), random.chance(0.5) ? 'SIGKILL' : 'SIGTERM', true),
  },
  stopped: {
    weight: 2,
    lastsMs: [1_000, 30_000],
    start: (target, random) => {
      const node = target.cluster.on(random.pick(target.hosts));
      node?.stop();
      return { detail: node?.id ?? 'no node', stop: () => node?.resume() };
    },
  },
  blocked: {
    weight: 1,
    lastsMs: [1_000, 10_000],
    start: async (target, random) => {
      const node = target.cluster.on(random.pick(target.hosts));
      const ms = Math.round(random.between(...BLOCK_MS));
      // A stopped process would execute the request later, and the history would lack that block.
      if (node?.isListening !== true || node.isHalted) return { detail: 'no node', stop: () => undefined };
      return { detail: `${node.id} for ${ms} ms`, stop: await block(node, ms, target.cluster.recorder) };
    },
  },
  clockStep: {
    weight: 1,
    lastsMs: [1_000, 20_000],
    start: (target, random) => {
      const node = target.cluster.on(random.pick(target.hosts));
      const offMs = Math.round(random.between(...CLOCK_OFF_MS)) * (random.chance(0.5) ? 1 : -1);
      node?.setClock(offMs);
      return { detail: `${node?.id} by ${offMs} ms`, stop: () => node?.setClock(0) };
    },
  },
  stepDown: {
    weight: 1,
    lastsMs: [0, 0],
    start: async (target, random) => {
      if (target.cluster.running().length === 0) return { detail: 'no node', stop: () => undefined };
      const node = random.pick(target.cluster.running());
      const { status } = await call(node, '/cluster/leader', { method: 'DELETE', timeoutMs: 3_000 });
      return { detail: `${node.id} answered ${status}`, stop: () => undefined };
    },
  },
  // Restarts the hosts of one side one after the other, each when the last one has the store again.
  rollingRestartInCut: {
    weight: 2,
    lastsMs: [6_000, 20_000],
    start: async (target, random) => {
      const sides = halves(target, random);
      const mend = target.cut(...sides);
      const side = random.pick(sides);
      const isRenamed = random.chance(0.2);
      await hold(random.between(HALF_MIN_S, 8) * 1_000);
      const rolled = roll(target, side, isRenamed);
      return {
        detail: `${shown(sides[0])} | ${shown(sides[1])}, ${shown(side)} one by one${isRenamed ? ', renamed' : ''}`,
        stop: async () => {
          mend();
          await rolled;
        },
      };
    },
  },
  sideRestartedInCut: {
    weight: 1,
    lastsMs: [4_000, 15_000],
    start: async (target, random) => {
      const sides = halves(target, random);
      const mend = target.cut(...sides);
      const side = random.pick(sides);
      await hold(random.between(HALF_MIN_S, 8) * 1_000);
      const restarts = await Promise.all(side.map((host) => down(target, host, 'SIGKILL', false)));
      const again = Promise.all(restarts.map(async ({ stop }) => stop()));
      return {
        detail: `${shown(sides[0])} | ${shown(sides[1])}, all of ${shown(side)} at once`,
        stop: async () => {
          mend();
          await again;
        },
      };
    },
  },
  ...DISK_FAULTS,
} as const satisfies Readonly<Record<string, Fault>>;

export type FaultName = keyof typeof FAULTS;

export const FAULT_NAMES = Object.keys(FAULTS) as readonly FaultName[];

export function faultOf(name: FaultName): Fault {
  return FAULTS[name];
}

const shown = (hosts: readonly number[]): string =>
  `{${[...hosts].sort((one, other) => one - other).join(',')}}`;

function halves(target: FaultTarget, random: Random): readonly [number[], number[]] {
  const order = random.shuffle(target.hosts);
  const small = 1 + random.below(Math.floor(order.length / 2));
  return [order.slice(0, small), order.slice(small)];
}

function flap(target: FaultTarget, random: Random, one: readonly number[], other: readonly number[]): Stop {
  let isOver = false;
  const flapping = (async () => {
    while (!isOver) {
      const mend = target.addFault({ cut: between(one, other), lossy: [] });
      await hold(random.between(...FLAP_MS));
      mend();
      if (!isOver) await hold(random.between(...FLAP_MS));
    }
  })();
  return () => {
    isOver = true;
    return flapping;
  };
}

/** Ends a process. The end of the fault starts another one. */
async function down(
  target: FaultTarget,
  host: number,
  signal: 'SIGKILL' | 'SIGTERM',
  isRenamed: boolean,
): Promise<Started> {
  const { cluster } = target;
  const node = cluster.on(host);
  await node?.end(signal);
  const detail = `${node?.id ?? 'no process'} by ${signal}${isRenamed ? ', then renamed' : ''}`;
  const stop = async () => {
    if (node !== undefined && !cluster.isTaken(host)) await cluster.listening(cluster.start(host, isRenamed));
  };
  return { detail, stop };
}

async function roll(target: FaultTarget, hosts: readonly number[], isRenamed: boolean): Promise<void> {
  for (const host of hosts) {
    if (target.isOver || target.cluster.on(host) === undefined) return;
    const node = await target.cluster.restart(host, 'SIGTERM', isRenamed);
    await target.ready(node);
  }
}
