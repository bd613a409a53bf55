import { explainDelay } from './lateness.js';

const JOB = { state: 'scheduled', next: 0, at: 0, nodes: ['a'], running: null, paused: false } as const;
const HANDLER = { name: 'mail', runners: ['a'], running: 2, due: 5, concurrency: 2, isPaused: false };
const RUN = { node: 'a', scheduledAt: 0, startedAt: 0, attempt: 1 };

it.each([
  [/^$/, { next: 59_000 }, {}],
  [/^$/, { state: 'failed', next: null }, {}],
  [/^$/, { state: 'running', next: null, running: RUN }, {}],
  [/still under way on a/, { state: 'running', running: RUN }, {}],
  [
    /rate limit of its method for 1 min/,
    { state: 'retrying', next: 61_000, running: { ...RUN, postponedAt: 0 } },
    {},
  ],
  [/^$/, { state: 'retrying', next: 61_000, running: { ...RUN, postponedAt: 0, postponedTo: 61_000 } }, {}],
  [
    /rate limit of its method/,
    { state: 'retrying', next: 61_000, running: { ...RUN, postponedAt: 0, postponedTo: 9 } },
    {},
  ],
  [/No node has its method/, { state: 'blocked', nodes: [] }, {}],
  [/mail is paused/, { state: 'paused', paused: true, next: null }, { isPaused: true }],
  [/No node takes it/, {}, { runners: [] }],
  [/free place.* concurrency of 2/, {}, {}],
  [/open transaction/, {}, { running: 0 }],
] as const)('explains a delay with %s for %j', (text, job, handler) => {
  expect(explainDelay({ ...JOB, ...job }, { ...HANDLER, ...handler }, 60_000)).toMatch(text);
});
