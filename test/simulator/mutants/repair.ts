/** Mutants of repair and joining: streams with gaps, transfers, and readiness (S2, S7, S8). */
import type { Mutant } from './mutant.js';

export const REPAIR_MUTANTS: readonly Mutant[] = [
  {
    fault: 'a node skips a gap in the stream of a writer',
    breaks: ['S2', 'S3', 'S4', 'S6'],
    file: 'store/replication/delivery.js',
    find: 'if (first.counter > own.counter + 1)',
    replace: 'if (false)',
    also: {
      file: 'store/replication/delivery.js',
      find: 'if (counter !== origin.counter + 1)',
      replace: `origins.raise(origin, counter - 1);
            if (counter !== origin.counter + 1)`,
    },
    scenarios: ['badNetwork', 'congestion', 'split', 'lossy'],
  },
  {
    fault: 'the context of a write covers messages that arrived after it',
    breaks: ['S2', 'S3', 'S4', 'S6', 'P3'],
    file: 'store/replica.js',
    find: 'this.stream.sendDeltas();\n                this.delivery',
    replace: 'this.delivery',
    scenarios: ['writesOnChange'],
  },
  {
    fault: 'a transfer uses a log that does not reach back far enough',
    breaks: ['S2', 'S4', 'S7'],
    file: 'store/replication/transfer-sender.js',
    find: 'from < log.from || ',
    replace: '',
    scenarios: ['split', 'congestion', 'sides'],
    options: ['--strict'],
  },
  {
    fault: 'a transfer contains only the visible sibling of a key',
    breaks: ['I3'],
    file: 'store/replication/transfer-sender.js',
    find: 'entry.siblings.map(',
    replace: 'entry.siblings.slice(0, 1).map(',
    scenarios: ['split'],
  },
  {
    fault: 'a part of a bucket is merged like a complete one',
    breaks: ['S2', 'S4', 'S6', 'S7', 'invariant'],
    file: 'store/replication/staging.js',
    find: 'if (!part.isLast)',
    replace: 'if (false)',
    scenarios: ['oneByOne', 'split', 'congestion'],
  },
  {
    fault: 'a node is ready after its first copy, without the writes of other peers',
    breaks: ['S7'],
    file: 'store/replication/readiness.js',
    find: 'const open = this.openOf(state.goals);',
    replace: 'const open = [];',
    scenarios: ['sides', 'rollingCut', 'lateStarters'],
    options: ['--strict'],
  },
  {
    fault: 'a delete of a missing key is acknowledged without a quorum',
    breaks: ['S2'],
    file: 'store/replication/writing.js',
    find: 'return this.stream.write(id, key, undefined, 0, ack);',
    replace: `return this.stream.write(id, key, undefined, 0, ack);
        return void this.core.effects.push({ type: 'acked', id });`,
    scenarios: ['split', 'lostHost'],
  },
];
