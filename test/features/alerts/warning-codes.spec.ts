/** Each code of a warning has an alert, or a reason why it needs none. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { WarningCode } from '@nest-cluster/core';

const read = (path: string): string => readFileSync(join(__dirname, '../../..', path), 'utf8');
const listCodes = (text = ''): string[] => text.match(/CLUSTER_[A-Z_]+/g) ?? [];
const rules = read('deploy/prometheus/nest-cluster.rules.yml').split('- alert: ').slice(1);
const codesOf = (rule: string): string[] => listCodes(rule.match(/cluster_warning\{.*?\}/g)?.join());

/** These alerts read a metric that says more than the code. */
const COVERED: Partial<Record<WarningCode, string>> = {
  CLUSTER_DISCOVERY_FAILED: 'ClusterDiscoveryFails',
  CLUSTER_JOB_FAILING: 'ClusterJobFailing',
  CLUSTER_PEER_REJECTED: 'ClusterFramesRejected',
  CLUSTER_STORE_NEARLY_FULL: 'ClusterStoreNearlyFull',
};

/** These lose no data and stop no work. */
const HARMLESS: Partial<Record<WarningCode, string>> = {
  CLUSTER_COUNTS_ALONE: 'Requests are served, and the cause has its own alert.',
  CLUSTER_DISCOVERY_LIMITED: 'Nodes are still found.',
  CLUSTER_HOOKS_OFF: 'Other nodes take over, only later.',
  CLUSTER_INSECURE: 'It is advice on a setting.',
  CLUSTER_ISOLATED: 'A single host does all its work.',
  CLUSTER_NOT_GREEN: 'Each deploy causes it.',
  CLUSTER_NO_PEERS: 'A single node does all its work, and one that waits has another code.',
  CLUSTER_OPTION_UNUSED: 'It is advice on a setting.',
  CLUSTER_OTHER_APPLICATION: 'Work that the leader lacks has another code.',
  CLUSTER_SECRET_EXPOSED: 'It is advice on a setting.',
  CLUSTER_SECRET_SHORT: 'It is advice on a setting.',
  CLUSTER_SIZE_EXCEEDED: 'The surge of a deploy causes it.',
};

it('has exactly one verdict for each code', () => {
  const codes = listCodes(
    /type WarningCode =[^;]*/.exec(read('libs/core/src/node/warnings/warnings.ts'))?.[0],
  );
  const judged = [...rules.flatMap(codesOf), ...Object.keys(COVERED), ...Object.keys(HARMLESS)];
  expect(judged.sort()).toEqual(codes.sort());
  expect(rules.map((rule) => rule.split(/\s/)[0])).toEqual(expect.arrayContaining(Object.values(COVERED)));
});

it('links each alert on a code to a page that explains it', () => {
  for (const rule of rules.filter((each) => /cluster_warning|runbook:/.test(each))) {
    const [, path = 'no runbook', anchor = ''] = /runbook: ([^#\s]+)#?(\S*)/.exec(rule) ?? [];
    const page = read(path);
    expect(page.toLowerCase()).toContain(`# ${anchor.replaceAll('-', ' ')}`);
    expect(listCodes(page)).toEqual(expect.arrayContaining(codesOf(rule)));
  }
});
