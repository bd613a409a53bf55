/** No error escapes, each call ends, and a shutdown keeps to its timeout. */
import type { Findings } from './finding.js';
import type { Journal } from './journal.js';

/** The default of `shutdownTimeoutMs`, and time for closing connections. */
const SHUTDOWN_MS = 15_000;
const SIGKILL_MS = 30_000;

export function* findBrokenProcesses(journal: Journal): Findings {
  for (const note of journal.list('broke')) yield { fault: note.text.split('\n', 1).join(), evidence: note };
  for (const { pid, at } of journal.list('stopping')) {
    const exit = journal.findExit(pid);
    const excuse = exit - at < SIGKILL_MS && journal.was('disturbed', at, exit) ? 'lastWrites' : undefined;
    if (exit - at > SHUTDOWN_MS && !journal.was('blocked', at, exit, pid))
      yield { fault: 'a shutdown outlasts its timeout', evidence: { pid, at, exit }, excuse };
  }
}

export function* findOpenCalls(journal: Journal): Findings {
  for (const call of journal.list('called'))
    if (!journal.outcomes.has(call.id) && journal.findExit(call.pid) === Infinity)
      yield { fault: `${call.verb} never ends`, evidence: call };
}
