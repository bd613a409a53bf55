// The versions of other packages that an application may have beside ours.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { readManifest } from './manifest.ts';

const LIBS = join(import.meta.dirname, '../libs');

/** The manifests give these no range, because npm would refuse an application that has an older one for something else. */
const CLIENTS = {
  cron: '>=3.0.0',
  ioredis: '>=5.0.0',
  redis: '>=5.0.0',
  pg: '>=8.11.0',
  postgres: '>=3.4.0',
};

/** The range of each peer dependency and client. */
export function readPeerRanges(): Record<string, string> {
  const manifests = readdirSync(LIBS).map((lib) => readManifest(join(LIBS, lib)));
  return Object.assign({}, ...manifests.map(({ peerDependencies }) => peerDependencies), CLIENTS);
}
