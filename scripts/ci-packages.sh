#!/usr/bin/env bash
# Installs the programs that the tests need and that are not there yet: Debian packages, a Kubernetes API server, and NATS.
set -euo pipefail

declare -A package_of=(
  [chromium-headless-shell]=chromium-headless-shell
  [promtool]=prometheus
  [epmd]=erlang-base
  [ip]=iproute2
  [nsd]=nsd
  [nginx]=nginx-light
  [curl]=curl
  [jq]=jq
  [nft]=nftables
  [kubectl]=kubernetes-client
  [openssl]=openssl
  [initdb]=postgresql
  [pgbouncer]=pgbouncer
  [redis-server]=redis-server
)

missing=()
for command in "${!package_of[@]}"; do
  # Some of them live where only root's path looks, or in a folder for each version.
  PATH="$PATH:/usr/sbin:/sbin:$(printf '%s:' /usr/lib/postgresql/*/bin)" command -v "$command" >/dev/null || missing+=("${package_of[$command]}")
done
if [ "${#missing[@]}" -gt 0 ]; then
  echo "Installing ${missing[*]}"
  export DEBIAN_FRONTEND=noninteractive
  apt-get update -qq
  apt-get install -y -qq --no-install-recommends "${missing[@]}" >/dev/null
fi

# Debian has no package of the API server. Without one, the tests use a fake.
kubernetes=/usr/local/kubebuilder
if [ ! -x "${KUBEBUILDER_ASSETS:-$kubernetes/bin}/kube-apiserver" ] && ! command -v kube-apiserver >/dev/null; then
  if command -v micromamba >/dev/null; then
    echo "Installing kubernetes-server etcd"
    micromamba create -y -q -p "$kubernetes" -c conda-forge kubernetes-server etcd >/dev/null ||
      echo "The Kubernetes API server was not installed: its tests use only the fake"
  else
    echo "No micromamba to install the Kubernetes API server with: its tests use only the fake"
  fi
fi

# Debian's nats-server is older than the time to live of messages, which the tests need.
nats=/usr/local/nats
if [ ! -x "$nats/nats-server" ]; then
  if ! command -v go >/dev/null && command -v micromamba >/dev/null; then
    micromamba create -y -q -p "$nats/go" -c conda-forge go >/dev/null && PATH="$nats/go/bin:$PATH"
  fi
  echo "Building nats-server"
  GOBIN=$nats GOFLAGS=-mod=mod go install github.com/nats-io/nats-server/v2@v2.15.2 ||
    echo "nats-server was not built: its tests are skipped"
fi
