/** One mutant for each rule of refutation, versions, incarnations and hints (M1, M2, M4, T1). */
import type { Mutant } from './mutant.js';

export const MEMBERSHIP_MUTANTS = [
  {
    fault: 'a suspect does not refute',
    breaks: ['M4'],
    file: 'membership/dissemination/own-claim.js',
    find: '(isWrong && claim.version === this.version)',
    replace: 'false',
    scenarios: ['lossy'],
  },
  {
    fault: 'a higher version does not win',
    breaks: ['M4', 'convergence'],
    file: 'membership/dissemination/precedence.js',
    find: 'next.version > held.version || ',
    replace: '',
    scenarios: ['lossy', 'split', 'blockedThreads'],
  },
  {
    fault: 'at equal versions alive wins over suspect over down',
    breaks: ['M2', 'M3', 'M6', 'convergence'],
    file: 'membership/dissemination/precedence.js',
    find: 'RANK[next.kind] > RANK[held.kind]',
    replace: 'RANK[next.kind] < RANK[held.kind]',
    scenarios: ['lostHost'],
  },
  {
    fault: 'a suspect gets no time to refute',
    breaks: ['M4'],
    file: 'membership/failure-detection/suspicions.js',
    find: 'const shortest = options.suspicionMs *',
    replace: 'const shortest = 0 *',
    scenarios: ['lossy'],
  },
  {
    fault: 'a report about a failed process marks its successor as failed',
    breaks: ['M1', 'M4', 'M6', 'convergence', 'throws'],
    file: 'membership/dissemination/claim-intake.js',
    find: 'return this.takeDown(claim, record, from);',
    replace: `const holder = table.holder(claim.node.name);
      if (!holder || holder === record) return this.takeDown(claim, record, from);
      return this.transitions.markDown(holder, { ...claim, node: holder.node, version: holder.claim.version });`,
    scenarios: ['quickRestarts', 'lostHost'],
  },
  {
    fault: 'a node that returns from a partition gets the members of the other side declared down',
    breaks: ['M4'],
    file: 'membership/dissemination/claim-intake.js',
    find: 'return this.probes.declared(record, claim);',
    replace: 'return this.transitions.markDown(record, claim);',
    scenarios: ['split'],
  },
  {
    fault: 'a closed link alone marks a node as failed',
    breaks: ['M4'],
    file: 'membership/failure-detection/probes.js',
    find: 'this.begin(record, reason);',
    replace: 'this.listener.gone(record);',
    scenarios: ['brokenLinks'],
  },
  {
    fault: 'the probe state survives a suspend',
    breaks: ['T3'],
    file: 'membership/failure-detection/pause-detector.js',
    find: 'this.startOver();',
    replace: ';',
    scenarios: ['missedRefutation'],
  },
  {
    fault: 'suspicions are not extended after a pause of the own process',
    breaks: ['T3'],
    file: 'membership/failure-detection/pause-detector.js',
    find: 'this.suspicions.extend(extraMs);',
    replace: '',
    scenarios: ['missedRefutation'],
  },
  {
    fault: 'a new process takes the name of a live one',
    breaks: ['M4', 'T1'],
    file: 'membership/members/name-conflicts.js',
    find: 'return this.begin(claim, holder);',
    replace: `this.transitions.markDown(holder, { kind: 'down', node: holder.node, version: holder.claim.version });`,
    scenarios: ['sameName'],
  },
] as const satisfies readonly Mutant[];
