// The pages into which the reference divides core. A name goes to the first page whose `files` match the path of its declaration.

export interface Feature {
  readonly page: string;
  readonly title: string;
  readonly guide: string;
}

export const FEATURES: readonly (Feature & { readonly files: RegExp })[] = [
  { page: 'core-jobs', title: 'Jobs and schedules', guide: 'guides/jobs', files: /\/jobs\// },
  { page: 'core-locks', title: 'Locks', guide: 'guides/locks', files: /\/locks\// },
  {
    page: 'core-rate-limiter',
    title: 'Rate limiter',
    guide: 'guides/locks',
    files: /\/rate-limits\//,
  },
  {
    page: 'core-leadership',
    title: 'Leadership',
    guide: 'guides/leadership',
    files: /\/(?:leadership|elections)\//,
  },
  {
    page: 'core-store',
    title: 'Store',
    guide: 'guides/store',
    files: /\/store\/|\/backend\/store-provider\./,
  },
  { page: 'core-messages', title: 'Messages', guide: 'guides/messages', files: /\/(?:messages|bus)\// },
  {
    page: 'core-events',
    title: 'Members and events',
    guide: 'guides/events',
    files: /\/(?:events|membership|coordination|warnings)\/|\/dist\/(?:event|node)\.d\.ts/,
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
    files: /\/(?:lease-register|leases|backend)\/|\/support\/(?!duration)/,
  },
];

/** It has all other names, so a new export needs no entry here. */
export const MODULE: Feature = { page: 'core', title: 'Module and options', guide: 'reference/options' };
