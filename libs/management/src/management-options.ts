/** Options of the management module: routes, access, and permissions. */
import type { CanActivate, ModuleMetadata, Type } from '@nestjs/common';
import { ClusterError } from '@nest-cluster/core';
import { AccessToken, faultOf } from './token.js';
import {
  flagOption,
  isUnset,
  noteUnknown,
  numberOf,
  readSettings,
  unquoted,
} from '@nest-cluster/core/internal';

/** Options that may come from a factory. */
export interface ManagementOptions {
  /**
   * Required value in `X-Cluster-Token` or `Authorization: Bearer`. `CLUSTER_MANAGEMENT_TOKEN`; default: a token that is generated
   * and logged at start. In production a token is required, otherwise the start fails. `false`: only the
   * guards decide.
   */
  readonly token?: string | false;
  /** A second token, which changes nothing and reads no stored value. `CLUSTER_MANAGEMENT_READ_ONLY_TOKEN`; default: none. */
  readonly readOnlyToken?: string | undefined;
  /**
   * Names the user of a request for the log of changes. It gets the request of Express or Fastify. Default: the `username`, `email`, `sub`,
   * `id` or `userId` of `request.user`.
   */
  readonly userOf?: (request: never) => string | undefined;
  /**
   * Allows `DELETE …/nodes/:name?mode=halt` to end this node's application. `true` sends SIGTERM to this
   * process, which `app.enableShutdownHooks()` turns into a shutdown; a function is called instead. Default
   * false.
   */
  readonly allowHalt?: boolean | (() => unknown);
  /** Maximum number of clients of the event stream. Further ones get a 503. Default 1000. */
  readonly eventClientsMax?: number;
}

/** Options that affect routes. They must be known before a factory can run. */
export interface ManagementRoutes extends Pick<ModuleMetadata, 'imports'> {
  /** First segment of all routes, after the application's global prefix. Default `cluster`. */
  readonly path?: string;
  /**
   * Guards of the application, as instances or as classes that Nest instantiates. They run after the check of
   * the token, in this order.
   */
  readonly guards?: readonly (CanActivate | Type<CanActivate>)[];
  /** Decorators of the application for all management controllers, such as `[Public()]`. Their metadata is also set on each handler. */
  readonly decorators?: readonly ClassDecorator[];
  /** False keeps the management routes out of the application's Swagger document. Default true. */
  readonly swagger?: boolean;
}

export interface ResolvedManagement {
  /** Without leading and trailing slashes. */
  readonly path: string;
  /** Undefined if only guards decide. */
  readonly token: AccessToken | undefined;
  readonly readOnlyToken: AccessToken | undefined;
  readonly userOf: ManagementOptions['userOf'];
  /** The token was generated at this start, so it must be logged. */
  readonly isDrawn: boolean;
  readonly halt: (() => unknown) | undefined;
  readonly eventClientsMax: number;
}

export const MANAGEMENT_ROUTES = Symbol('MANAGEMENT_ROUTES');
export const RESOLVED_MANAGEMENT = Symbol('RESOLVED_MANAGEMENT');

export const DEFAULT_PATH = 'cluster';
const EVENT_CLIENTS_MAX = 1_000;
const TOKEN_VARIABLES = {
  token: 'CLUSTER_MANAGEMENT_TOKEN',
  readOnlyToken: 'CLUSTER_MANAGEMENT_READ_ONLY_TOKEN',
} as const;

type TokenOption = keyof typeof TOKEN_VARIABLES;

export function resolveManagement(
  options: ManagementOptions,
  routes: ManagementRoutes,
  env: NodeJS.ProcessEnv,
): ResolvedManagement {
  noteUnknown('ClusterManagementModule', options, [
    'token',
    'readOnlyToken',
    'userOf',
    'allowHalt',
    'eventClientsMax',
  ]);
  const given = readToken('token', options, env);
  if (given === false && (routes.guards ?? []).length === 0)
    throw invalid('token is false and there are no guards, so everyone could control the cluster');
  if (given === undefined && env['NODE_ENV'] === 'production')
    throw invalid(
      'a token is required in production: set `token`, CLUSTER_MANAGEMENT_TOKEN, or `token: false` with guards',
    );
  const eventClientsMax = isUnset(options.eventClientsMax)
    ? EVENT_CLIENTS_MAX
    : (numberOf(options.eventClientsMax) ?? NaN);
  if (!Number.isInteger(eventClientsMax) || eventClientsMax < 0)
    throw invalid(`eventClientsMax is ${options.eventClientsMax}; it must be a whole number, at least 0`);
  if (options.userOf !== undefined && typeof options.userOf !== 'function')
    throw invalid('userOf must be a function, such as (request) => request.user.email');
  const token =
    given === false ? undefined : given === undefined ? AccessToken.draw() : tokenOf('token', given);
  return {
    path: cleanPath(routes.path ?? DEFAULT_PATH),
    token,
    readOnlyToken: readOnlyTokenOf(readToken('readOnlyToken', options, env), token),
    userOf: options.userOf,
    isDrawn: given === undefined,
    halt: haltOf(options.allowHalt ?? false),
    eventClientsMax,
  };
}

function readToken(
  option: TokenOption,
  options: ManagementOptions,
  env: NodeJS.ProcessEnv,
): string | false | undefined {
  return readSettings(env, (reader) => {
    const [variable, given] = [TOKEN_VARIABLES[option], options[option]];
    reader.overrides({ option, variable, given }, (text) => text === given);
    return given ?? (reader.raw(variable) || undefined);
  });
}

function readOnlyTokenOf(given: unknown, token: AccessToken | undefined): AccessToken | undefined {
  if (given === undefined) return undefined;
  if (token === undefined)
    throw invalid(
      'readOnlyToken needs a token, because with `token: false` a caller could leave it out and do everything',
    );
  const readOnly = tokenOf('readOnlyToken', given);
  if (token.isSameAs(readOnly.reveal()))
    throw invalid('readOnlyToken equals token; choose two different ones');
  return readOnly;
}

/** The error does not contain the token. */
function tokenOf(option: TokenOption, given: unknown): AccessToken {
  if (typeof given !== 'string') throw invalid(`${option} must be a string`);
  const fault = faultOf(unquoted(given));
  if (fault !== undefined) throw invalid(`${option} (${TOKEN_VARIABLES[option]}) ${fault}`);
  return new AccessToken(unquoted(given));
}

/** Ignores slashes at both ends. */
export function cleanPath(path: string): string {
  const clean = path.replace(/^\/+|(?<!\/)\/+$/g, '');
  if (!/^[\w.~-]+(\/[\w.~-]+)*$/.test(clean))
    throw invalid(
      `path is ${JSON.stringify(path)}; it must consist of path segments with letters, digits, - . _ ~`,
    );
  return clean;
}

function haltOf(allowed: boolean | (() => unknown)): (() => unknown) | undefined {
  if (typeof allowed === 'function') return allowed;
  return flagOption('allowHalt', allowed, false) ? () => process.kill(process.pid, 'SIGTERM') : undefined;
}

export function invalid(what: string): ClusterError {
  return new ClusterError('CLUSTER_OPTIONS_INVALID', `ClusterManagementModule: ${what}`);
}
