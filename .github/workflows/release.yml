# Publishes the commit of a tag such as v0.10.0. npm trusts this file (trusted publishing), so there is no token, and each package
# carries a signed statement of the commit and the run that built it (provenance).
name: release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

concurrency: release

jobs:
  # The oldest supported version, and the newest.
  versions:
    strategy:
      matrix:
        node-version: ['26.0', '26']
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: ${{ matrix.node-version }}
          package-manager-cache: false
      - run: npm ci
      - run: npm test
      - run: npm test -- test/

  system:
    uses: ./.github/workflows/ci.yml

  long:
    uses: ./.github/workflows/long.yml

  newest:
    uses: ./.github/workflows/newest.yml

  publish:
    needs: [versions, system, long, newest]
    runs-on: ubuntu-latest
    timeout-minutes: 30
    permissions:
      contents: read
      id-token: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          # A cache that other runs can write to has no place in a build that is published.
          package-manager-cache: false
      - run: npm ci
      - run: npm run check
      - run: npm run build:packages -- --out .
      - run: node scripts/prepare-release.ts "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
      # A version that is published already is skipped, so that a run that failed halfway can be repeated.
      - run: npx changeset publish --no-git-tag
