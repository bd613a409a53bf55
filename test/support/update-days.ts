/** Real days in which processes of this build meet those of the last release. */
import { writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import type { Journal } from '../days/ledger/journal.js';
import { MeshWiring } from '../days/real/mesh-wiring.js';
import type { Launch } from '../days/story/notes.js';
import type { Story } from '../days/story/story.js';
import { copyDaysToRelease } from './days.js';
import { Lan } from './lan.js';
import { bundleNode } from './mesh-days.js';
import { playStory } from './real-days.js';
import { bundleInRelease, LAST_RELEASE } from './release.js';

let former: string | undefined;

/** Resolves with a function that gives each process this build or the last release, as its code says. */
export async function bundleNodes({ setup }: Story): Promise<(launch: Launch) => string> {
  if (setup.isUpdate) former ??= bundleFormerNode();
  const current = await bundleNode();
  return ({ code }) => (code.isFormer && former ? former : current);
}

export async function playUpdateOnMesh(name: string, story: Story): Promise<Journal> {
  const findProgram = await bundleNodes(story);
  const lan = new Lan(1);
  try {
    return await playStory(name, story, new MeshWiring(lan), findProgram);
  } finally {
    await lan.close();
  }
}

function bundleFormerNode(): string {
  const days = copyDaysToRelease(LAST_RELEASE);
  writeFileSync(`${days}.mjs`, `import './${basename(days)}/real/node.js';`);
  return bundleInRelease(`${days}.mjs`);
}
