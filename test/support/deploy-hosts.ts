/** Where Jest runs the processes of a `Deployment`. */
import { join } from 'node:path';
import type { Hosts } from './deployment.js';
import type { Lan } from './lan.js';
import { programAt } from './program-at.js';

export const DEPLOY_NODE = programAt(join(__dirname, '../programs/deploy-node.mjs'));

export function hostsOf(lan: Lan): Hosts {
  return {
    addressOf: (host) => lan.addressOf(host),
    start: (host, name, env) => lan.start(host, name, env, DEPLOY_NODE).process,
  };
}
