/** The Compose files of `nest add`, which run the built application in several containers: as a mesh, or on an engine. */
import { asYamlText } from './names.js';

/** On a network that projects share, the bare name of the service may lead to the server of another one. */
const HOST = 'engine.${COMPOSE_PROJECT_NAME}_default';

const SERVERS = {
  postgres: {
    url: `postgres://postgres:development@${HOST}/postgres`,
    settings: [
      'image: postgres:17',
      'environment: { POSTGRES_PASSWORD: development, PGDATA: /data/postgres }',
    ],
  },
  redis: { url: `redis://${HOST}`, settings: ['image: redis:7', 'command: redis-server --appendonly yes'] },
  nats: { url: `nats://${HOST}`, settings: ['image: nats:2.11', 'command: --jetstream --store_dir /data'] },
  etcd: {
    url: `etcd://${HOST}`,
    settings: [
      'image: ${ETCD_IMAGE:?name an image of etcd 3.4 or later}',
      'command: etcd --data-dir /data --auto-compaction-retention 1h --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://engine:2379',
    ],
  },
} as const;

export type EngineName = keyof typeof SERVERS;

export function isEngineName(name: string): name is EngineName {
  return Object.hasOwn(SERVERS, name);
}

export interface ComposedApplication {
  readonly path: string;
  /** The name of the Compose project. Undefined for that of the folder. */
  readonly project: string | undefined;
  /** The value of `CLUSTER_NAME`. */
  readonly cluster: string;
  readonly build: string | undefined;
  /** The arguments of `node`. */
  readonly words: readonly string[];
  readonly size: number;
}

export function engineComposeFile(engine: EngineName, application: ComposedApplication): string {
  const { url, settings } = SERVERS[engine];
  const remark =
    'This server is for development. In production, set CLUSTER_NAME as here, and CLUSTER_ENGINE to the URL of your own.';
  return `${renderService(application, remark, '')}\
      CLUSTER_ENGINE: ${url}
    depends_on: [engine]
  engine:
    ${settings.join('\n    ')}
    volumes: ['data:/data']
volumes:
  data:
`;
}

const DISCOVERY = {
  gossip: '      CLUSTER_STRATEGY: gossip\n',
  // On a network that projects share, the bare name of the service also lists the containers of the others.
  dns: '      CLUSTER_STRATEGY: dns\n      CLUSTER_DNS_QUERY: app.${COMPOSE_PROJECT_NAME}_default\n',
};

const DISK = `      # Each replica takes a subdirectory. This needs a user who may write the volume.
      CLUSTER_STORE_DIRECTORY: /data
volumes:
  data:
`;

/** An application that loads `.env` outside Compose must not find a `CLUSTER_SECRET` there, or it would need a size. */
export function meshComposeFile(
  strategy: keyof typeof DISCOVERY,
  application: ComposedApplication,
  hasDisk: boolean,
): string {
  const remark = 'Compose reads the secret from .env. Do not commit that file.';
  return `# Once:  node -e "fs.appendFileSync('.env', os.EOL + 'REPLICA_SECRET=' + crypto.randomBytes(32).toString('hex') + os.EOL)"
${renderService(application, remark, hasDisk ? ", 'data:/data'" : '')}\
${DISCOVERY[strategy]}      CLUSTER_SIZE: ${application.size}
      CLUSTER_SECRET: \${REPLICA_SECRET:?run the first line of ${application.path}}
${hasDisk ? DISK : ''}`;
}

function renderService(
  { path, project, cluster, build, words, size }: ComposedApplication,
  remark: string,
  volumes: string,
): string {
  const isPlain = words.every((word) => /^[\w@./=-]+$/u.test(word));
  return `# Start: ${build === undefined ? '' : `${build} && `}docker compose -f ${path} up
# Ports: docker compose -f ${path} ps
# ${remark}
${project === undefined ? '' : `name: ${project}\n`}\
services:
  app:
    image: node:26-slim
    working_dir: /app
    command: ${isPlain ? `node ${words.join(' ')}` : JSON.stringify(['node', ...words])}
    # As process 1, Node would not end after the shutdown hooks while a timer or a connection is open.
    init: true
    # A shutdown may take 10 s, after which Compose would kill the node by default.
    stop_grace_period: 30s
    volumes: ['.:/app:ro'${volumes}]
    ports: ['3000']
    deploy: { replicas: ${size} }
    environment:
      CLUSTER_NAME: ${asYamlText(cluster)}
`;
}
