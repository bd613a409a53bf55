/** Mutants of the bus (B1 to B3, B9). */
import type { Mutant } from './mutant.js';

/** The bus belongs to the core, not to the protocol. */
export const CORE = '../../core/dist';

export const BUS_MUTANTS: readonly Mutant[] = [
  {
    fault: 'a handler of the bus starts before the last one has ended',
    breaks: ['B1'],
    file: `${CORE}/channels/bus/inbox.js`,
    find: 'queue.running < handler.concurrency && queue.waiting.size === 0',
    replace: 'true',
    scenarios: ['brokenLinks'],
  },
  {
    fault: 'the bus sends queued frames again on each new link',
    breaks: ['B1', 'B2'],
    file: `${CORE}/channels/bus/outbox.js`,
    find: 'recipient.waiting = [];',
    replace: '',
    scenarios: ['brokenLinks'],
  },
  {
    fault: 'a mesh does not report the messages that a broken link has lost',
    breaks: ['B1'],
    file: `${CORE}/channels/bus/message-bus.js`,
    find: 'this.returning?.unlinked(incarnation);',
    replace: '',
    scenarios: ['brokenLinks'],
  },
  {
    fault: 'a message overtakes the writes of its sender',
    breaks: ['B9'],
    file: `${CORE}/channels/bus/held-messages.js`,
    find: 'if (!has(held.mark))',
    replace: 'if (false)',
    scenarios: [],
  },
  {
    fault: 'the bus repeats a request by key that may have run',
    breaks: ['B2'],
    file: `${CORE}/messages/request-key.js`,
    find: "error.code !== 'CLUSTER_NO_HANDLER'",
    replace: 'false',
    scenarios: ['brokenLinks'],
  },
  {
    fault: 'a request of the bus waits for a node that is down',
    breaks: ['B2'],
    file: `${CORE}/channels/bus/message-bus.js`,
    find: 'this.requests.lost({ incarnation }, why);',
    replace: '',
    scenarios: ['crashLeader'],
  },
  {
    fault: 'a request of the bus fails when a former leader refuses it',
    breaks: ['B3'],
    file: `${CORE}/messages/request-leader.js`,
    find: "error.code === 'CLUSTER_NOT_LEADER'",
    replace: 'false',
    scenarios: [],
  },
];
