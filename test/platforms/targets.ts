/** Where the test may run. It kills and deletes things, so it never takes the current context of `docker` or `kubectl`. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { Tool } from './tool.js';

export const USAGE = `Name a Docker engine in PLATFORMS_DOCKER_HOST, a kubeconfig in PLATFORMS_KUBECONFIG, or both.
The test never uses your current context. With Docker, kubectl and kind (https://kind.sigs.k8s.io):

  export PLATFORMS_DOCKER_HOST=unix:///var/run/docker.sock PLATFORMS_KUBECONFIG=/tmp/platforms.kubeconfig
  DOCKER_HOST=$PLATFORMS_DOCKER_HOST kind create cluster --name platforms --kubeconfig $PLATFORMS_KUBECONFIG --wait 5m
  node test/platforms/dist/main.js

"docker context ls" shows the address of your engine.`;

export interface Targets {
  readonly docker: Tool | undefined;
  readonly kubectl: Tool | undefined;
}

export function readTargets(env: NodeJS.ProcessEnv): Targets {
  const { PLATFORMS_DOCKER_HOST: host, PLATFORMS_KUBECONFIG: given, INIT_CWD = '' } = env;
  if (!host && !given) throw new Error(USAGE);
  // npm runs scripts in the root, and INIT_CWD is where the user typed the command.
  const file = given && resolve(INIT_CWD, given);
  if (file && !existsSync(file)) throw new Error(`The file ${file} does not exist. ${USAGE}`);
  return {
    docker: host ? new Tool('docker', [], { env: pointAtEngine(env, host) }) : undefined,
    kubectl: file ? new Tool('kubectl', ['--kubeconfig', file], { env }) : undefined,
  };
}

/** A context would override the host, and a chosen builder may run elsewhere. */
export function pointAtEngine(env: NodeJS.ProcessEnv, host: string): NodeJS.ProcessEnv {
  const kept = Object.entries(env).filter(
    ([name]) => !/^(DOCKER_CONTEXT$|COMPOSE_|BUILDKIT_HOST$)/.test(name),
  );
  return { ...Object.fromEntries(kept), DOCKER_HOST: host, BUILDX_BUILDER: 'default' };
}

/** In a file with several contexts, the current one is whatever its owner has used last. */
export async function readOnlyContext(kubectl: Pick<Tool, 'run'>): Promise<string> {
  const [context, ...others] = (await kubectl.run('config', 'get-contexts', '--output=name')).split('\n');
  if (!context || others.length > 0)
    throw new Error(`The kubeconfig must have exactly one context, that of a cluster for tests. ${USAGE}`);
  return context;
}
