/** Replays the steps of a Dockerfile in folders, with this machine's Node. Docker and the base image are not tested. */
import { cpSync, mkdirSync, readFileSync, statSync } from 'node:fs';
import { basename, delimiter, join } from 'node:path';
import { run } from './packing.js';

const WORKDIR = '/app';

export interface Image {
  folder: string;
  env: Record<string, string>;
  command: readonly string[];
}

export const instructionsIn = (path: string): string[] =>
  readFileSync(path, 'utf8')
    .replace(/^\s*#.*\n/gm, '')
    .replaceAll('\\\n', ' ')
    .split('\n')
    .filter(Boolean);

function copy(workshop: string, folder: string, given: readonly string[]): void {
  const stage = given.find((word) => word.startsWith('--from='))?.slice('--from='.length) ?? 'context';
  const paths = given.filter((word) => !word.startsWith('--')).map((word) => word.replace(/^\/app\b/, '.'));
  const target = join(folder, paths.pop() ?? '');
  for (const path of paths.flatMap((each) =>
    each === 'package*.json' ? ['package.json', 'package-lock.json'] : each,
  )) {
    const source = join(workshop, stage, path);
    const to = statSync(source).isDirectory() ? target : join(target, basename(source));
    cpSync(source, to, { recursive: true, verbatimSymlinks: true });
  }
}

/** The context is the folder `context` of the workshop. Each stage and the global packages get a folder beside it. */
export function replayImage(workshop: string, dockerfile: string): Image {
  const global = join(workshop, 'global');
  const settings = {
    npm_config_prefer_offline: 'true',
    npm_config_audit: 'false',
    npm_config_prefix: global,
    PATH: [join(global, 'bin'), process.env['PATH']].join(delimiter),
  };
  let image: Image = { folder: '', env: {}, command: [] };
  for (const line of instructionsIn(dockerfile)) {
    const [instruction, ...words] = line.split(/\s+/);
    const rest = words.join(' ');
    if (instruction === 'FROM') {
      image = { folder: join(workshop, words[2] ?? 'image'), env: {}, command: [] };
      mkdirSync(image.folder);
    } else if (instruction === 'WORKDIR') expect(rest).toBe(WORKDIR);
    else if (instruction === 'COPY') copy(workshop, image.folder, words);
    else if (instruction === 'ENV')
      Object.assign(image.env, Object.fromEntries(words.map((word) => word.split('='))));
    else if (instruction === 'CMD') image.command = JSON.parse(rest) as string[];
    // An absolute path must lead into the folder of the stage, not into this machine's root.
    else if (instruction === 'RUN')
      run(image.folder, 'sh', ['-c', rest.replaceAll(' /', ' ./')], { ...image.env, ...settings });
    else expect(['USER', 'EXPOSE']).toContain(instruction);
  }
  return image;
}
