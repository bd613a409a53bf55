/**
 * What tells two kinds of nodes apart, such as workers and API processes, if they have the same modules. A deploy gives a node a new
 * name and may disable its jobs, but it rarely changes all of these marks (C12).
 */
import { basename } from 'node:path';
import { hashText } from '@nest-cluster/protocol';
import { baseOf } from '../../options/node-address.js';
import type { NodeOffer } from './job-identity.js';

/** The number of a replica, or the two generated parts that end the name of a pod. */
const REPLICA = /(-[a-z]*\d[^-]*)+(-[a-z]{5})?$|\d+$/;

/** The folder of the script and further arguments often differ between releases or replicas, so they do not count. */
export function hashLaunch([, script = '', argument]: readonly string[], hasHttp: boolean): number {
  return hashText(JSON.stringify([basename(script), argument, hasHttp]));
}

/** `others`: the keys of the other methods that the node has enabled. Records keep these hashes, so their inputs must not change. */
export function listMarks({ node: { name }, launch }: NodeOffer, others: readonly string[]): number[] {
  const [host = ''] = name.slice(name.indexOf('@') + 1).split('.');
  const traits = [others.toSorted(), host.replace(REPLICA, ''), ...(launch === undefined ? [] : [launch])];
  return [...traits.map((trait) => hashText(JSON.stringify([baseOf(name), trait]))), hashText(name)];
}
