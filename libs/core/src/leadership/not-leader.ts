/**
 * Creates the error for a call on a node that does not lead, in the form of its transport (N5). Loads
 * optional packages on first use.
 */
import { HttpException, IntrinsicException } from '@nestjs/common';
import { ClusterError } from '@nest-cluster/protocol';
import { HOLDS_WORK } from './holds-work.js';
import type { NodeLeadership } from './node-leadership.js';
import { exportOf } from '../host/optional-package.js';

const CODE = 'CLUSTER_NOT_LEADER';
const STATUS = 503;

/** Body of the 503 response. */
export interface NotLeaderBody {
  /** The HTTP status. */
  readonly statusCode: 503;
  /** Error code for programs. */
  readonly code: 'CLUSTER_NOT_LEADER';
  /** Error text with the leader, if there is one. */
  readonly message: string;
  /** Name of the leader, as far as this node knows; null if there is none. */
  readonly leader: string | null;
}

/** Error for clients of a microservice, and for clients of a gateway in the `exception` event. */
export interface NotLeaderMessage extends Omit<NotLeaderBody, 'statusCode'> {
  /** Marks the message as an error. */
  readonly status: 'error';
}

/**
 * GraphQL clients receive the `extensions` of an error. Apollo's driver overwrites the code of every
 * `HttpException`, and Nest logs every other error as unexpected, except an `IntrinsicException`.
 */
class NotLeaderInGraphql extends IntrinsicException {
  readonly extensions: { readonly code: string; readonly leader: string | null };

  constructor({ code, message, leader }: NotLeaderMessage) {
    super(message);
    this.extensions = { code, leader };
  }
}

type Asked =
  | (Pick<NodeLeadership, 'leader'> &
      Partial<Pick<NodeLeadership, 'refusal' | 'isSuspended' | 'isLastLeader' | 'holdsWork'>>)
  | undefined;

/**
 * @param context Nest's name of the transport: `http`, `graphql`, `rpc` or `ws`; any other value means a call
 * from code
 * @param what name of the method, for the error text
 */
export function notLeader(context: string, leadership: Asked, what: string): Error {
  const { message, leader } = describe(leadership);
  const body: NotLeaderMessage = { status: 'error', code: CODE, message, leader };
  switch (context) {
    case 'http':
      return new HttpException({ statusCode: STATUS, code: CODE, message, leader }, STATUS);
    case 'graphql':
      return new NotLeaderInGraphql(body);
    case 'rpc':
      return made('@nestjs/microservices', 'RpcException', body) ?? refusal(leadership, what);
    case 'ws':
      return made('@nestjs/websockets', 'WsException', body) ?? refusal(leadership, what);
    default:
      return refusal(leadership, what);
  }
}

function describe(leadership: Asked): { readonly message: string; readonly leader: string | null } {
  const leader = leadership?.isLastLeader === true ? null : (leadership?.leader?.name ?? null);
  const message =
    leader === null
      ? 'only the leader handles this request, and there is no leader'
      : `only the leader handles this request: ${leader}`;
  return { message: leadership?.holdsWork === true ? HOLDS_WORK : message, leader };
}

function refusal(leadership: Asked, what: string): ClusterError {
  const reason = leadership?.refusal?.();
  if (reason?.code === 'CLUSTER_NO_GUARANTEE') return reason;
  return new ClusterError(CODE, `${what} runs on the leader only; ${whoLeads(leadership)}`);
}

function whoLeads(leadership: Asked): string {
  if (leadership === undefined)
    return (
      'its instance belongs to no application that imports ClusterModule. ' +
      'In a unit test, bind it to fakeLeadership() of @nest-cluster/testing'
    );
  if (leadership.holdsWork === true) return HOLDS_WORK;
  const name = leadership.leader?.name;
  if (name === undefined) return 'this node does not lead, and there is no known leader';
  return leadership.isSuspended === true
    ? 'this node has no contact with a quorum, and cannot renew its lease'
    : leadership.isLastLeader === true
      ? 'the lease of this node has ended, and the next leader is not elected yet'
      : `${name} leads`;
}

function made(packageName: string, className: string, body: NotLeaderMessage): Error | undefined {
  const found = exportOf(packageName, className);
  if (typeof found !== 'function') return undefined;
  const exception: unknown = Reflect.construct(found, [body]);
  return exception instanceof Error ? exception : undefined;
}
