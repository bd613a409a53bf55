FROM node:26-alpine AS build
WORKDIR /app
COPY package*.json tsconfig.json ./
COPY vendor/ vendor/
RUN npm install
COPY src/ src/
RUN npm run build && npm prune --omit=dev

FROM node:26-alpine
ENV NODE_ENV=production
WORKDIR /app
COPY --from=build /app/ ./
USER node
# Exec form: node gets SIGTERM itself, and leaves the cluster before it ends.
CMD ["node", "dist/main.js"]
