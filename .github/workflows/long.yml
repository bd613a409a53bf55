# Runs the long tests each night, and before a release.
name: long

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_call:
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8]
    runs-on: ubuntu-latest
    timeout-minutes: 120
    # The tests install packages of Debian, and create network namespaces.
    container:
      image: node:26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
          # Some tests build the releases from the history.
          fetch-depth: 0
      - run: git config --global --add safe.directory '*'
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - uses: actions/cache@v5
        with:
          path: /usr/local/nats/nats-server
          key: nats-${{ hashFiles('scripts/ci-packages.sh') }}
      - run: bash scripts/ci-packages.sh
      # Schemathesis is a package of Python.
      - run: apt-get update -qq && apt-get install -y -qq python3-venv
      - run: npm run test:long -- --shard=${{ matrix.shard }}/8
        env:
          CAMPAIGN_SHARE: 1
