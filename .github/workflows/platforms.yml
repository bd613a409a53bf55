# Runs the shipped Dockerfiles, Compose files and manifests, and those of `nest add`, on Docker and on kind, each night.
name: platforms

on:
  schedule:
    - cron: '47 3 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        setups: [compose, kubernetes, shipped]
    runs-on: ubuntu-latest
    timeout-minutes: 60
    env:
      PLATFORMS_DOCKER_HOST: unix:///var/run/docker.sock
      PLATFORMS_STOP_MACHINE: docker kill "$1"
      PLATFORMS_START_MACHINE: docker start "$1"
      PLATFORMS_CUT_MACHINES: test/platforms/kubernetes/cut-kind.sh --insert "$1" "$2"
      PLATFORMS_MEND_MACHINES: test/platforms/kubernetes/cut-kind.sh --delete "$1" "$2"
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: npm ci
      # The runner has Docker, kubectl and kind.
      - if: matrix.setups != 'compose'
        run: |
          kind create cluster --name platforms --config test/platforms/kubernetes/kind.yaml --kubeconfig "$RUNNER_TEMP/kubeconfig" --wait 5m
          echo "PLATFORMS_KUBECONFIG=$RUNNER_TEMP/kubeconfig" >> "$GITHUB_ENV"
      - run: npm run build
      - run: node test/platforms/dist/main.js ${{ matrix.setups }}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs-${{ matrix.setups }}
          path: test-results/platforms
