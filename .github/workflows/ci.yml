name: ci

on:
  push:
    branches: ['**']
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        part: [node, system --shard=1/2, system --shard=2/2]
    runs-on: ubuntu-latest
    timeout-minutes: 40
    # The system tests install packages of Debian, and create network namespaces.
    container:
      image: node:26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
          # One test builds the last release from the history.
          fetch-depth: 0
      - run: git config --global --add safe.directory '*'
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - uses: actions/cache@v5
        if: matrix.part != 'node'
        with:
          path: /usr/local/nats/nats-server
          key: nats-${{ hashFiles('scripts/ci-packages.sh') }}
      - run: bash .ci/run ${{ matrix.part }}

  desktop:
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: npm ci
      - run: npm run build
      - run: npm run pack
      - run: npm start -- --once
        shell: bash
        timeout-minutes: 3
      - run: npm test
      - run: npm test -- test/
