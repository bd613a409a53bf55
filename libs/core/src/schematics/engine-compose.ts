/** The Compose file of `nest add` for replicas that talk only to an engine. */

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

export function engineComposeFile(engine: EngineName, size: number): string {
  const { url, settings } = SERVERS[engine];
  return `# Start: npm run build && docker compose -f compose.cluster.yaml up
# Ports: docker compose -f compose.cluster.yaml ps
# This server is for development. In production, set CLUSTER_ENGINE to the URL of your own.
services:
  app:
    image: node:22-slim
    working_dir: /app
    command: node dist/main.js
    # As process 1, Node would not end after the shutdown hooks while a timer or a connection is open.
    init: true
    stop_grace_period: 30s
    volumes: ['.:/app:ro']
    ports: ['3000']
    deploy: { replicas: ${size} }
    depends_on: [engine]
    environment:
      CLUSTER_ENGINE: ${url}
  engine:
    ${settings.join('\n    ')}
    volumes: ['data:/data']
volumes:
  data:
`;
}
