# The demo application as an image. Build it from the root of the repository:
#   docker build -f deploy/Dockerfile -t nest-cluster-demo .
# For an application of your own, keep the last stage and replace what is copied into it.

FROM node:26-alpine AS build
WORKDIR /app
COPY . .
RUN npm ci --include=dev --ignore-scripts \
 && node scripts/bundle-page.ts \
 && node node_modules/typescript-7/bin/tsc -b apps/demo libs/disk libs/kubernetes libs/management/src/page/client

# Only what the application needs to run, without scripts of packages.
FROM node:26-alpine AS packages
WORKDIR /app
COPY package.json package-lock.json .npmrc ./
COPY libs/ libs/
COPY apps/demo/package.json apps/demo/
RUN find libs -mindepth 2 -maxdepth 2 ! -name package.json -exec rm -rf {} + \
 && npm ci --omit=dev --ignore-scripts --workspace @nest-cluster/demo --include-workspace-root=false \
 # Half of what packages ship is for compilers and debuggers.
 && find node_modules -type f \( -name '*.map' -o -name '*.d.ts' -o -name '*.d.mts' -o -name '*.d.cts' -o -name '*.md' \) -delete

FROM node:26-alpine
ENV NODE_ENV=production
WORKDIR /app
COPY --from=packages /app/ ./
COPY --from=build /app/libs/ libs/
COPY --from=build /app/apps/demo/dist/ apps/demo/dist/
# A new Docker volume takes the owner of this folder.
RUN mkdir /data && chown 1000:1000 /data
# The user of the base image; by number, so that Kubernetes can see that it is not root.
USER 1000
EXPOSE 3000 45893 45894
# Exec form: node gets SIGTERM itself. As process 1 it ignores that signal while it loads, so run the image with `docker run --init`,
# or with `shareProcessNamespace` as the manifests do.
CMD ["node", "--enable-source-maps", "apps/demo/dist/main.js"]
