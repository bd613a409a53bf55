// The processes of nest-cluster in a `Group`.
import { fileURLToPath } from 'node:url';
import { clusterEnv } from '../processes.mjs';

const NODE = fileURLToPath(new URL('node.mjs', import.meta.url));

const nameOf = (index) => `n${index}@bench`;
export const sees = (count) => (node) => Number(node.members) === count;
/** @type {(node: { leader?: string }) => boolean} */
export const hasLeader = ({ leader }) => leader !== undefined && leader !== 'none';

/** Returns the command of each node by its index. */
export function ours(size, settings = {}) {
  const env = { ...clusterEnv(size), ...settings };
  return (index) => ({
    program: process.execPath,
    args: [NODE],
    env: { ...env, CLUSTER_NODE_NAME: nameOf(index) },
  });
}
