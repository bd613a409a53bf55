# Once:  echo CLUSTER_SECRET=$(openssl rand -hex 32) >> .env
# Start: docker compose up --build
# The count is only in memory, so each deploy loses it. docs/deploy/platforms.md shows how to keep the data on a volume.
services:
  app:
    build: .
    init: true
    deploy: { replicas: 3 }
    restart: unless-stopped
    # The name for nginx. On a network that projects share, `app` also names the containers of the others.
    networks: { default: { aliases: [replicas] } }
    environment:
      CLUSTER_NAME: compose
      CLUSTER_STRATEGY: dns
      # This service on the network of this project. Docker's DNS server returns one address for each replica.
      CLUSTER_DNS_QUERY: app.${COMPOSE_PROJECT_NAME}_default
      CLUSTER_SIZE: 3
      CLUSTER_SECRET: ${CLUSTER_SECRET:?is missing}
    stop_grace_period: 15s
  nginx:
    image: nginx:1.28-alpine
    ports: ['8080:80']
    volumes: ['./nginx.conf:/etc/nginx/conf.d/default.conf:ro']
    depends_on: [app]
