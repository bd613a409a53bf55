/** Builds mutants, and keeps the seed that kills each. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { build, type Plugin } from 'esbuild';
import { MUTANTS } from './index.js';
import type { Edit, Mutant } from './mutant.js';
import { CORE } from './bus.js';

export const DIST = resolve(__dirname, '../../../libs/protocol/dist');
const SEEDS = join(__dirname, 'seeds.json');

/** The option that adds what a folder of the protocol contains. Default: the control plane alone. */
const OPTIONS: Readonly<Record<string, string>> = {
  store: '--store',
  ephemeral: '--ephemeral',
  registers: '--registers',
  elections: '--registers',
  jobs: '--registers',
  engine: '--engine',
};

export const editsOf = (mutant: Mutant): Edit[] => (mutant.also ? [mutant, mutant.also] : [mutant]);

export async function buildMutant(folder: string, mutant: Mutant): Promise<void> {
  const edited = new Map<string, string>();
  for (const { file, find, replace } of editsOf(mutant)) {
    const path = join(DIST, file);
    const parts = (edited.get(path) ?? readFileSync(path, 'utf8')).split(find);
    if (parts.length !== 2) throw new Error(`${file} holds ${parts.length - 1} times: ${find}`);
    edited.set(path, parts.join(replace));
  }
  await bundleProtocol(folder, edited, mutant.file.startsWith(CORE));
}

/** Writes the compiled protocol with the edited files as one file, which loads faster than its modules. */
export async function bundleProtocol(
  folder: string,
  edited: ReadonlyMap<string, string>,
  withBus = false,
): Promise<void> {
  const edits: Plugin = {
    name: 'edits',
    setup(bundler) {
      for (const [path, contents] of edited)
        bundler.onLoad({ filter: new RegExp(`^${path.replace(/\W/g, '.')}$`) }, () => ({ contents }));
    },
  };
  await build({
    entryPoints: {
      index: join(DIST, 'index.js'),
      ...(withBus && { bus: join(DIST, CORE, 'messages/bus-parts.js') }),
    },
    outdir: folder,
    bundle: true,
    platform: 'node',
    format: 'esm',
    plugins: [edits],
    logLevel: 'silent',
  });
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
}

/** Arguments of the simulator under which this mutant shows its fault. */
export function argumentsFor({ scenarios, options = [], file }: Mutant): string[] {
  const room = file.startsWith(CORE) ? '--bus' : OPTIONS[file.split('/')[0] ?? ''];
  return [
    ...(room === undefined ? ['--minutes', '4'] : [room, '--minutes', '2']),
    ...(scenarios.length === 0 ? [] : ['--scenarios', scenarios.join(',')]),
    ...options,
  ];
}

export function storedSeeds(): Readonly<Record<string, number>> {
  return JSON.parse(readFileSync(SEEDS, 'utf8')) as Record<string, number>;
}

/** Also drops the seeds of mutants that no longer exist. */
export function storeSeed(mutant: Mutant, seed: number): void {
  const seeds = { ...storedSeeds(), [mutant.fault]: seed };
  const faults = MUTANTS.map(({ fault }) => fault);
  writeFileSync(SEEDS, `${JSON.stringify(seeds, faults, 2)}\n`);
}
