/** The Compose files that users get. */
import type { Applications } from '../applications.js';

export interface ComposeSetup {
  readonly name: string;
  /** Resolves with the folder of the application. */
  readonly prepare: (applications: Applications) => Promise<string>;
  readonly file: string;
  /** The containers mount the built application, and have no image of their own. */
  readonly isMounted: boolean;
  /** The service beside `app`. */
  readonly other?: 'nginx' | 'engine';
  readonly keepsData: boolean;
}

const MESHES = ['gossip', 'dns'];
// The file for etcd leaves the choice of the image to its user.
const ENGINES = ['postgres', 'redis', 'nats', ...(process.env['ETCD_IMAGE'] ? ['etcd'] : [])];

export const COMPOSE_SETUPS: readonly ComposeSetup[] = [
  {
    name: 'compose-example',
    prepare: (applications) => applications.copyExample(),
    file: 'compose.yaml',
    isMounted: false,
    other: 'nginx',
    keepsData: false,
  },
  {
    name: 'compose-manual',
    prepare: (applications) => applications.copyShop(),
    file: 'compose.yaml',
    isMounted: false,
    keepsData: true,
  },
  ...[...MESHES, ...ENGINES].map((strategy): ComposeSetup => ({
    name: `compose-nest-add-${strategy}`,
    prepare: (applications) => applications.runNestAdd(strategy),
    file: 'compose.cluster.yaml',
    isMounted: true,
    ...(ENGINES.includes(strategy) && { other: 'engine' }),
    keepsData: true,
  })),
];
