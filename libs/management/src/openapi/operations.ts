/** Declarations of the calls, with their parameters and responses. Those of the store are in `store-operations.ts`. */
import {
  ADDRESS_CHARS_MAX,
  GROUP_CHARS_MAX,
  JOB_STATES,
  KEY_CHARS_MAX,
  NODE_NAME_CHARS_MAX,
} from '../limits.js';
import * as answers from './responses.js';
import type { Operation } from './operation.js';
import { page } from './page-parameters.js';
import { between, bounded, byDefault, choice, flag, formed, list, object, partial, text } from './schema.js';

const HOST = /[A-Za-z0-9_.-]{1,253}|\[[0-9A-Fa-f]{0,4}:[0-9A-Fa-f:.]{1,45}\]/.source;
const PORT = /[1-9]\d{0,3}|[1-5]\d{4}|6[0-4]\d{3}|65[0-4]\d{2}|655[0-2]\d|6553[0-5]/.source;
const ADDRESS = new RegExp(`^(${HOST}):(${PORT})$`);
/** One event of the stream. */
const event = partial({ id: text(), event: text('type of the event'), data: text('JSON') });

const nodeName = { name: bounded(NODE_NAME_CHARS_MAX, 'name of a node, percent-encoded') };
const { prefix: _prefix, ...memberPage } = page('', 'members per page');

export const clusterOperations = {
  show: {
    method: 'GET',
    route: '',
    openTo: 'readers',
    summary: 'Show the whole cluster',
    answer: { description: 'the cluster as the responding node sees it', schema: answers.cluster },
  },
  change: {
    method: 'PUT',
    route: '',
    summary: 'Change the recovery mode on every node',
    body: { schema: object({ recovery: choice('automatic', 'manual') }), required: true },
    answer: { description: 'the cluster', schema: answers.cluster },
    errors: [503],
  },
} satisfies Record<string, Operation>;

export const voterOperations = {
  recover: {
    method: 'POST',
    route: 'recover',
    summary: 'Continue without a lost majority of the voters, whose processes have ended',
    body: { schema: object({ ended: list(text('name of a missing voter')) }), required: true },
    answer: { description: 'the voters, once the responding node has a quorum', schema: answers.voters },
    errors: [409, 503],
  },
  losses: {
    method: 'GET',
    route: 'losses',
    summary: 'List the last reports of lost conditional writes, locks and job records',
    answer: { description: 'oldest first', schema: answers.losses },
  },
} satisfies Record<string, Operation>;

export const nodeOperations = {
  list: {
    method: 'GET',
    route: 'nodes',
    openTo: 'readers',
    summary: 'List all nodes: one incarnation per name, or past ones as well',
    query: { past: byDefault(false, flag()) },
    answer: {
      description: 'sorted by name; the last incarnation of a name is the current one',
      schema: list(answers.node),
    },
  },
  show: {
    method: 'GET',
    route: 'nodes/:name',
    openTo: 'readers',
    summary: 'Show a node with the traffic of its links',
    path: nodeName,
    answer: { description: 'the node', schema: answers.nodeDetail },
    errors: [404],
  },
  join: {
    method: 'POST',
    route: 'nodes/:name/join',
    summary:
      'Run discovery on a node, or dial an address. A node that has left rejoins if it handles the request itself',
    path: nodeName,
    body: {
      schema: partial({ address: formed(ADDRESS, bounded(ADDRESS_CHARS_MAX, 'host:port')) }),
      required: false,
    },
    status: 202,
    answer: { description: 'the node has accepted the command', schema: answers.command },
    errors: [404, 409, 503],
  },
  end: {
    method: 'DELETE',
    route: 'nodes/:name',
    summary: 'Make a node leave the cluster, or end its application',
    path: nodeName,
    query: {
      mode: byDefault('leave', choice('leave', 'halt')),
      ifHarmless: flag('the node refuses if the cluster would lose its quorum or its last node'),
    },
    status: 202,
    answer: { description: 'the node has accepted the command', schema: answers.command },
    errors: [404, 409, 412, 503],
  },
} satisfies Record<string, Operation>;

export const leaderOperations = {
  show: {
    method: 'GET',
    route: 'leader',
    openTo: 'readers',
    summary: 'Show the leader',
    answer: { description: 'the leader, as far as this node knows', schema: answers.leader },
    errors: [404],
  },
  stepDown: {
    method: 'DELETE',
    route: 'leader',
    summary: 'Make the leader step down',
    status: 202,
    answer: { description: 'the leader has accepted the command', schema: answers.command },
    errors: [404, 409, 503],
  },
  readiness: {
    method: 'GET',
    route: 'leader/readiness',
    openTo: 'everybody',
    summary: 'Check whether this node leads',
    answer: { description: 'it leads', schema: answers.readiness },
    errors: [503],
  },
} satisfies Record<string, Operation>;

export const groupOperations = {
  list: {
    method: 'GET',
    route: 'groups',
    openTo: 'readers',
    summary: 'List a page of groups, sorted',
    query: page('only groups with this prefix', 'groups per page'),
    answer: { description: 'the page', schema: answers.groups },
  },
  show: {
    method: 'GET',
    route: 'groups/*group',
    openTo: 'readers',
    summary: 'List the members of a group',
    path: { group: bounded(GROUP_CHARS_MAX, 'the group, percent-encoded; 512 bytes of UTF-8 at most') },
    query: memberPage,
    answer: { description: 'a page of its members', schema: answers.group },
    errors: [404],
  },
} satisfies Record<string, Operation>;

export const electionOperations = {
  list: {
    method: 'GET',
    route: 'elections',
    openTo: 'readers',
    summary: 'List a page of elections by name, sorted',
    query: page('only elections with this prefix', 'elections per page'),
    answer: { description: 'the page', schema: answers.elections },
  },
  stepDown: {
    method: 'DELETE',
    route: 'elections/:name',
    summary: 'Make the leader of an election step down',
    path: { name: bounded(KEY_CHARS_MAX, 'name of the election, percent-encoded') },
    status: 202,
    answer: { description: 'the leader has accepted the command', schema: answers.command },
    errors: [404, 409, 503],
  },
  move: {
    method: 'POST',
    route: 'elections/:name/move',
    summary: 'Hand an election to another node, after the calls that its leader has begun',
    path: { name: bounded(KEY_CHARS_MAX, 'name of the election, percent-encoded') },
    query: {
      to: bounded(
        NODE_NAME_CHARS_MAX,
        'name of the next leader; by default the candidate that leads the fewest',
      ),
    },
    answer: { description: 'the next term has begun', schema: answers.election },
    errors: [404, 503],
  },
} satisfies Record<string, Operation>;

export const lockOperations = {
  list: {
    method: 'GET',
    route: 'locks',
    openTo: 'readers',
    summary: 'List a page of held locks, sorted',
    query: page('only locks with this prefix', 'locks per page'),
    answer: { description: 'the page', schema: answers.locks },
    errors: [503],
  },
  release: {
    method: 'DELETE',
    route: 'locks/*key',
    summary: 'Take a lock from its holder, whose work may still be running',
    path: { key: bounded(KEY_CHARS_MAX, 'key of the lock, percent-encoded') },
    query: {
      fencingToken: {
        ...between(1, Number.MAX_SAFE_INTEGER, 'its token in the list, so that no later holder loses it'),
        ifMissing:
          'this call takes a lock from its holder; confirm it with ?fencingToken= and the token from the list of locks',
      },
    },
    answer: { description: 'the lock is released', schema: answers.lockRelease },
    errors: [404, 503],
  },
} satisfies Record<string, Operation>;

export const cronOperations = {
  list: {
    method: 'GET',
    route: 'crons',
    openTo: 'readers',
    summary: 'List the scheduled jobs, sorted',
    query: { all: flag('the list has all jobs with either value') },
    answer: { description: 'the jobs', schema: list(answers.cron) },
  },
  act: {
    method: 'POST',
    route: 'crons/:name/:action',
    summary: 'Run a job now, start no more runs of it, end its pause, or forget one that no node has',
    path: {
      name: bounded(KEY_CHARS_MAX, 'name of a job, percent-encoded'),
      action: choice('run', 'pause', 'resume', 'cancel'),
    },
    status: 202,
    answer: { description: 'the cluster has recorded the request', schema: answers.cronAction },
    errors: [404, 503],
  },
} satisfies Record<string, Operation>;

export const scheduleOperations = {
  list: {
    method: 'GET',
    route: 'schedules',
    openTo: 'readers',
    summary: 'List the schedules that were made at run time, sorted',
    query: {
      ...page('only those whose handler/name begins with this text', 'schedules per page'),
      handler: text('only those of this handler'),
      failing: flag(),
      due: flag(
        'one page with the due schedules that have waited longest; other filters look at 1,000 of them',
      ),
      state: choice(...JOB_STATES),
      withPaused: flag('with the state failed, also paused schedules whose last run has failed'),
      search: text('only those whose name contains this text, in any case'),
      withFailing: flag(
        'with the state failed, also schedules that keep failing, and run or wait for another attempt',
      ),
      name: text('only those with this whole name, or handler/name; fast among any number'),
      namePrefix: text(
        'only those whose name, or handler/name, begins with this text; fast among any number',
      ),
    },
    answer: {
      description:
        'a page of schedules, and all handlers; state and search look at 10,000 schedules, so a page with a cursor may be empty',
      schema: answers.schedules,
    },
    errors: [503],
  },
  count: {
    method: 'GET',
    route: 'schedules/counts',
    openTo: 'readers',
    summary: 'Count the schedules in each state',
    query: { handler: text('only those of this handler') },
    answer: { description: 'the numbers', schema: answers.scheduleCounts },
    errors: [503],
  },
  act: {
    ...cronOperations.act,
    method: 'POST',
    route: 'schedules/:name/:action',
    summary: 'Run, pause, resume or delete a schedule',
    path: { ...cronOperations.act.path, name: bounded(KEY_CHARS_MAX, 'handler/name, percent-encoded') },
  },
  actOnHandler: {
    ...cronOperations.act,
    method: 'POST',
    route: 'handlers/:name/:action',
    summary: 'Start no more schedules of a handler, or end that pause',
    path: {
      name: bounded(KEY_CHARS_MAX, 'name of a handler, percent-encoded'),
      action: choice('pause', 'resume'),
    },
  },
} satisfies Record<string, Operation>;

export const eventOperations = {
  follow: {
    method: 'GET',
    route: 'events',
    openTo: 'readers',
    summary: 'Stream cluster and store events; Last-Event-ID resumes after an earlier event',
    answer: { description: 'server-sent events', schema: event, type: 'text/event-stream' },
    errors: [503],
  },
  history: {
    method: 'GET',
    route: 'history',
    openTo: 'readers',
    summary: 'List the last events about the cluster, without those about entries and members of groups',
    answer: { description: 'the events, oldest first', schema: answers.history },
  },
} satisfies Record<string, Operation>;

export const loadOperations = {
  history: {
    method: 'GET',
    route: 'load/history',
    openTo: 'readers',
    summary: 'Show the load of the last hour, for all nodes or for one',
    query: {
      node: text('only this node'),
      after: between(0, Number.MAX_SAFE_INTEGER, 'only points after this time, in milliseconds since 1970'),
    },
    answer: { description: 'the points, oldest first', schema: answers.loadHistory },
    errors: [404, 409, 503],
  },
  show: {
    method: 'GET',
    route: 'load',
    openTo: 'readers',
    summary: 'Show how busy this node is: counters of writes and messages, latency, delay of the main thread',
    query: {
      after: between(0, Number.MAX_SAFE_INTEGER, 'the previous reading; latency and delay count from it'),
    },
    answer: { description: 'the counters', schema: answers.load },
  },
} satisfies Record<string, Operation>;

export const pageOperations = {
  show: {
    method: 'GET',
    route: 'ui',
    openTo: 'link',
    summary: 'Open the management page',
    query: { token: text('only for opening the page') },
    answer: { description: 'the page', schema: text(), type: 'text/html' },
  },
} satisfies Record<string, Operation>;
