/** Writes and plays stories of a real mesh. */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Journal } from '../days/ledger/journal.js';
import { describeFaults } from '../days/ledger/ledger.js';
import { MeshWiring } from '../days/real/mesh-wiring.js';
import type { Condition, MeshSetup, MeshStep, MeshVerb } from '../days/story/mesh-story.js';
import type { Act, Setup, Story } from '../days/story/story.js';
import { MUTANTS } from '../simulator/mutants/index.js';
import type { Mutant } from '../simulator/mutants/mutant.js';
import { buildMutant } from '../simulator/mutants/mutation.js';
import { Lan } from './lan.js';
import { startLeaseHost, type LeaseHost } from './lease-host.js';
import { playStory, writeStory } from './real-days.js';

const ROOT = join(__dirname, '../..');
/** A bundle finds the drivers and the optional packages from here. */
const CACHE = join(ROOT, 'node_modules/.cache');
/** How long a step may take, with time for the start of processes on a busy machine. */
const PATIENCE_MS = 60_000;
const SERVER_HOST = 1;
/** A start takes a second of a core, and the nodes of further stories would lose their leases meanwhile. */
const STORIES_MAX = 3;

interface Extras {
  readonly mutant?: Mutant;
  /** A Redis server that no fault hits keeps the lease. */
  readonly hasLeaseHost?: boolean;
}

const bundles = new Map<Mutant | undefined, Promise<string>>();
const playing = new Set<Promise<unknown>>();
const folders: string[] = [];

afterAll(() => folders.forEach((folder) => rmSync(folder, { recursive: true })));

/** The calls of these recipes end at once, so the evening is short. The seed adds no history, office or chores. */
export function writeMeshStory(
  setup: Partial<Setup> & { readonly mesh: MeshSetup },
  ...acts: readonly Act[]
): Story {
  return {
    ...writeStory({ backend: 'mesh', seed: 4, ...setup }, ...acts),
    recipes: ['report', 'feed', 'counter', 'entries', 'wallet', 'messages'],
  };
}

const step = (fields: MeshStep, thenMs = 0): Act => ({
  type: 'mesh',
  ...fields,
  ms: PATIENCE_MS,
  thenMs,
});
export const split = (...sides: number[][]): Act => step({ step: 'split', sides });
export const heal = (thenMs = 0): Act => step({ step: 'split', sides: [] }, thenMs);
export const start = (...hosts: number[]): Act => step({ step: 'start', hosts });
export const stop = (...hosts: number[]): Act => step({ step: 'stop', hosts });
export const kill = (...hosts: number[]): Act => step({ step: 'kill', hosts });
export const vanish = (...hosts: number[]): Act => step({ step: 'vanish', hosts });
export const reach = (condition: Condition, ...hosts: number[]): Act =>
  step({ step: 'await', hosts, condition });
/** Waits until a plain write, a conditional write and a lock have succeeded on each of these hosts. */
export const work = (...hosts: number[]): Act =>
  step({ step: 'insist', hosts, verbs: ['set', 'count', 'deposit'] });

/** Each of these hosts gets so many calls at once. */
export const call = (verb: 'set' | 'jot', count: number, ...hosts: number[]): Act =>
  step({ step: 'call', hosts, verb, count }, 500);
export const insist = (verb: MeshVerb | 'set', host: number): Act =>
  step({ step: 'insist', hosts: [host], verbs: [verb] });

/** Each cause of a loss that a node has reported. */
export function listLosses(journal: Journal): string[] {
  return [...new Set(journal.list('mourned').map(({ cause }) => cause))];
}

/** Resolves with the path of a bundle of the node, which starts in a third of the time. */
export function bundleNode(mutant?: Mutant): Promise<string> {
  return bundles.getOrInsertComputed(mutant, async () => {
    mkdirSync(CACHE, { recursive: true });
    const folder = mkdtempSync(join(CACHE, 'days-'));
    folders.push(folder);
    writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
    if (mutant) await buildMutant(folder, mutant);
    const args = ['--days', folder, ...(mutant ? [join(folder, 'index.js')] : [])];
    await promisify(execFile)(process.execPath, [join(ROOT, 'scripts/bundle-programs.ts'), ...args]);
    return join(folder, 'node.js');
  });
}

/** Waits until fewer than `STORIES_MAX` others are under way. */
export async function playOnMesh(name: string, story: Story, extras: Extras = {}): Promise<Journal> {
  while (playing.size >= STORIES_MAX) await Promise.race(playing);
  const journal = playInNamespaces(name, story, extras);
  const over: Promise<unknown> = Promise.allSettled([journal]).then(() => playing.delete(over));
  playing.add(over);
  return journal;
}

async function playInNamespaces(
  name: string,
  story: Story,
  { mutant, hasLeaseHost }: Extras,
): Promise<Journal> {
  const program = await bundleNode(mutant);
  const lan = new Lan(SERVER_HOST);
  let server: LeaseHost | undefined;
  try {
    if (hasLeaseHost) server = await startLeaseHost(lan.space(SERVER_HOST), lan.addressOf(SERVER_HOST));
    return await playStory(name, story, new MeshWiring(lan, server?.env), () => program);
  } finally {
    await server?.close();
    await lan.close();
  }
}

/** Plays the first acts of a story with the simulator's mutant of that name, and resolves with all that the ledger finds. */
export async function judgeMutant(fault: string, story: Story, acts: readonly Act[]): Promise<string> {
  const mutant = MUTANTS.find((each) => each.fault === fault);
  if (mutant === undefined) throw new Error(`no mutant has the fault: ${fault}`);
  return describeFaults(await playOnMesh(fault, { ...story, acts, lacksEvening: true }, { mutant })).join(
    '\n',
  );
}
