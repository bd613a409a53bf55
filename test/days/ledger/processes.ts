/** No error escapes, each call ends, and a shutdown keeps to its timeout. */
import { hasEngine } from '../story/story.js';
import { isSteady } from './calm.js';
import type { Findings } from './finding.js';
import type { Journal } from './journal.js';

/** The default of `shutdownTimeoutMs`, and time for closing connections. */
const SHUTDOWN_MS = 15_000;
const SIGKILL_MS = 30_000;

export function* findBrokenProcesses(journal: Journal): Findings {
  for (const note of journal.list('broke')) yield { fault: note.text.split('\n', 1).join(), evidence: note };
  for (const exit of journal.list('exited'))
    if (exit.how === 'failedStart' && isSteady(journal, exit.at, exit.at))
      yield { fault: 'a start fails without a cause', evidence: exit };
  for (const { pid, at } of journal.list('stopping')) {
    const exit = journal.findExit(pid);
    // In a mesh, the other nodes are the storage.
    const isStalled = journal
      .listDisturbances(at, exit)
      .some((fault) => fault.pid === pid || fault.pid === 0 || !hasEngine(journal.story.setup));
    const excuse = exit - at < SIGKILL_MS && isStalled ? 'lastWrites' : undefined;
    const ownMs = exit - at - (journal.story.setup.destroyMs ?? 0);
    if (ownMs > SHUTDOWN_MS && !journal.was('blocked', at, exit, pid))
      yield { fault: 'a shutdown outlasts its timeout', evidence: { pid, at, exit }, excuse };
  }
}

export function* findOpenCalls(journal: Journal): Findings {
  for (const call of journal.list('called'))
    if (!journal.outcomes.has(call.id) && journal.findExit(call.pid) === Infinity)
      yield { fault: `${call.verb} never ends`, evidence: call };
}
