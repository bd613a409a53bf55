/** One mutant for each rule by which ephemeral entries appear and disappear (B6). */
import type { Mutant } from './mutant.js';

export const EPHEMERAL_MUTANTS: readonly Mutant[] = [
  {
    fault: 'entries of a failed node stay',
    breaks: ['B6'],
    file: 'ephemeral/ephemeral.js',
    find: 'this.remotes.get(incarnation)?.forget();',
    replace: '',
    scenarios: ['crashLeader'],
  },
  {
    fault: 'only the origin is asked for missing changes',
    breaks: ['B6'],
    file: 'ephemeral/ephemeral.js',
    find: 'this.askNext();',
    replace: '',
    scenarios: ['ring'],
  },
  {
    fault: 'changes are applied although earlier ones are missing',
    breaks: ['B6'],
    file: 'ephemeral/remote.js',
    find: 'after > state.version',
    replace: 'false',
    scenarios: ['congestedLinks', 'brokenLinks'],
  },
  {
    fault: 'a snapshot does not remove deleted entries',
    breaks: ['B6'],
    file: 'ephemeral/remote.js',
    find: 'if (!entries.has(key))',
    replace: 'if (false)',
    scenarios: ['congestedLinks', 'ring'],
  },
  {
    fault: 'a snapshot counts as complete when its first part arrives',
    breaks: ['B6'],
    file: 'ephemeral/remote.js',
    find: 'incoming.entries.size >= message.total',
    replace: 'true',
    scenarios: ['badNetwork', 'congestedLinks'],
  },
  {
    fault: 'nodes do not announce their versions',
    breaks: ['B6'],
    file: 'ephemeral/own-changes.js',
    find: "this.send(to, { type: 'changes', origin: this.self, relays: [], after: this.sentVersion, changes: [] });",
    replace: '',
    scenarios: ['congestedLinks', 'brokenLinks'],
  },
];
