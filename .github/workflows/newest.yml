# Runs the specs of the module and the adapters with the newest versions of Nest and the clients, each night and before a release.
name: newest

on:
  schedule:
    - cron: '43 3 * * *'
  workflow_call:
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    # The tests install packages of Debian.
    container:
      image: node:26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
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
      - run: node scripts/test-newest.ts
