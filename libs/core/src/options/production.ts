/** Recognises a deployed application, whose replicas may run on hosts that this node cannot see. */
import type { Environment } from '../backend/cluster-strategy.js';
import { isTestRunner } from './application-name.js';
import { isMainOfContainer } from './container.js';

/** Variables that platforms set in each of their containers. */
const PLATFORM_VARIABLES = [
  'KUBERNETES_SERVICE_HOST',
  'ECS_CONTAINER_METADATA_URI_V4',
  'ECS_CONTAINER_METADATA_URI',
  'AWS_LAMBDA_FUNCTION_NAME',
  'AWS_EXECUTION_ENV',
  'DYNO', // Heroku
  'K_SERVICE', // Cloud Run
  'CLOUD_RUN_JOB',
  'GAE_INSTANCE',
  'FLY_APP_NAME',
  'RENDER',
  'RAILWAY_ENVIRONMENT',
  'RAILWAY_REPLICA_ID',
  'WEBSITE_INSTANCE_ID', // Azure App Service
  'CONTAINER_APP_NAME', // Azure Container Apps
  'NOMAD_ALLOC_ID',
  'VCAP_APPLICATION', // Cloud Foundry
  'KOYEB_APP_NAME',
  'VERCEL',
];

/** The variable that shows a deployment, for messages. Undefined in development, and in tests that a platform runs. */
export function signOfProduction(env: Environment): string | undefined {
  const mode = env['NODE_ENV']?.trim() ?? '';
  if (/^(prod|stag)/i.test(mode)) return `NODE_ENV=${mode}`;
  return isTestRunner(env) ? undefined : PLATFORM_VARIABLES.find((name) => env[name]);
}

/** Where this node runs, for messages, if it may have replicas on other hosts. */
export function describeDeployment(env: Environment): string | undefined {
  const sign = signOfProduction(env);
  if (sign !== undefined) return `production (${sign})`;
  return isMainOfContainer(env) ? 'a container without NODE_ENV' : undefined;
}
