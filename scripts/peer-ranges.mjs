// The versions of other packages that an application may have beside ours.
import { readdirSync, readFileSync } from 'node:fs';

const LIBS = new URL('../libs/', import.meta.url);

/** The manifests give these no range, because npm would refuse an application that has an older one for something else. */
const CLIENTS = {
  cron: '>=3.0.0',
  ioredis: '>=5.0.0',
  redis: '>=5.0.0',
  pg: '>=8.11.0',
  postgres: '>=3.4.0',
};

/** The range of each peer dependency and client. @returns {Record<string, string>} */
export function readPeerRanges() {
  const manifests = readdirSync(LIBS).map((lib) =>
    JSON.parse(readFileSync(new URL(`${lib}/package.json`, LIBS), 'utf8')),
  );
  return Object.assign({}, ...manifests.map(({ peerDependencies }) => peerDependencies), CLIENTS);
}
