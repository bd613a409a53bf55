// The pages into which the reference divides core. A name goes to the first page whose `files` match the path of its declaration.

export const FEATURES = [
  { page: 'core-jobs', title: 'Jobs and schedules', guide: 'guides/jobs', files: /\/(?:crons|jobs)\// },
  { page: 'core-locks', title: 'Locks', guide: 'guides/locks', files: /\/locks\// },
  {
    page: 'core-rate-limiter',
    title: 'Rate limiter',
    guide: 'guides/locks',
    files: /\/rate-limiter\//,
  },
  {
    page: 'core-leadership',
    title: 'Leadership',
    guide: 'guides/leadership',
    files: /\/(?:leadership|elections)\//,
  },
  { page: 'core-store', title: 'Store', guide: 'guides/store', files: /\/store\/|\/ports\/store-provider\./ },
  { page: 'core-messages', title: 'Messages', guide: 'guides/messages', files: /\/bus\// },
  {
    page: 'core-events',
    title: 'Members and events',
    guide: 'guides/events',
    files: /\/(?:events|membership|coordination|warnings)\/|\/(?:nest\/cluster|dist\/(?:event|node))\.d\.ts/,
  },
  {
    page: 'core-discovery',
    title: 'Discovery',
    guide: 'mesh/discovery',
    files: /\/(?:strategies|discovery)\//,
  },
  {
    page: 'core-extending',
    title: 'Extending',
    guide: 'reference/extending',
    files: /\/lease-register\/|\/ports\/(?!duration)/,
  },
];

/** It has all other names, so a new export needs no entry here. */
export const MODULE = { page: 'core', title: 'Module and options', guide: 'reference/options' };
