# Once:  echo CLUSTER_SECRET=$(openssl rand -hex 32) >> .env
# Start: docker compose up --build
services:
  app:
    build: .
    init: true
    deploy: { replicas: 3 }
    restart: unless-stopped
    environment:
      CLUSTER_STRATEGY: dns
      # The name of this service. Docker's DNS server returns one address for each replica.
      CLUSTER_DNS_QUERY: app
      CLUSTER_SIZE: 3
      CLUSTER_SECRET: ${CLUSTER_SECRET:?is missing}
    stop_grace_period: 15s
  nginx:
    image: nginx:1.28-alpine
    ports: ['8080:80']
    volumes: ['./nginx.conf:/etc/nginx/conf.d/default.conf:ro']
    depends_on: [app]
