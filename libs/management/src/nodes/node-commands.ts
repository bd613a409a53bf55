/**
 * Commands for one node, which may be this one. A command that closes the node's links is executed after the
 * response.
 */
import { Inject, Injectable } from '@nestjs/common';
import { Cluster, ClusterDiscovery, ClusterLeadership } from '@nest-cluster/core';
import {
  asError,
  isRecord,
  messageOf,
  NODE_RUNTIME,
  parseContactPoint,
  RUNTIME,
  type Runtime,
  TextLogger,
} from '@nest-cluster/core/internal';
import { ADDRESS_CHARS_MAX } from '../limits.js';
import { Problem, conflict, problemOf, unavailable, type ProblemCode } from '../http/problem.js';
import { RESOLVED_MANAGEMENT, type ResolvedManagement } from '../management-options.js';
import { NodeRpc } from '../peers/node-rpc.js';
import type { ProblemBody } from '../openapi/response-types.js';
import { LeaveCheck } from './leave-check.js';

/** Delay of a command that closes links, in milliseconds, so its response arrives. */
const RESPONSE_MS = 50;

export type NodeCommand =
  | { readonly do: 'join'; readonly address: string | undefined }
  | { readonly do: 'leave' | 'halt'; readonly ifHarmless?: boolean }
  /** Without an election: the leader of the cluster. */
  | { readonly do: 'stepDown'; readonly election?: string };

@Injectable()
export class NodeCommands {
  private readonly logger = new TextLogger('ClusterManagement');

  constructor(
    @Inject(Cluster) private readonly cluster: Cluster,
    @Inject(ClusterDiscovery) private readonly discovery: ClusterDiscovery,
    @Inject(ClusterLeadership)
    private readonly leadership: Pick<ClusterLeadership, 'stepDown' | 'elections' | 'election'>,
    @Inject(LeaveCheck) private readonly check: LeaveCheck,
    @Inject(NodeRpc) private readonly rpc: NodeRpc,
    @Inject(RESOLVED_MANAGEMENT) private readonly management: ResolvedManagement,
    @Inject(RUNTIME) private readonly runtime: Runtime = NODE_RUNTIME,
  ) {
    rpc.on('command', (detail) => this.answer(detail));
  }

  /** Resolves once the node has accepted the command. */
  async send(name: string, command: NodeCommand): Promise<void> {
    const node = this.cluster.node(name);
    if (node === undefined)
      throw new Problem(404, 'CLUSTER_NODE_UNKNOWN', `no node is named ${JSON.stringify(name)}`);
    if (node.self) return this.obey(command);
    if (!node.up)
      throw conflict(
        `${name} is ${node.status} and cannot be reached; send the request to that node directly`,
      );
    const refusal = await this.rpc.ask(name, 'command', command);
    if (isProblem(refusal)) throw new Problem(refusal.statusCode, codeOf(refusal), refusal.message);
  }

  private async obey(command: NodeCommand): Promise<void> {
    switch (command.do) {
      case 'join':
        return this.join(command.address);
      case 'stepDown':
        return this.stepDown(command.election);
      case 'leave':
      case 'halt':
        return this.end(command.do, command.ifHarmless);
    }
  }

  private async join(address: string | undefined): Promise<void> {
    if (!this.cluster.isMember) await this.cluster.rejoin();
    if (address !== undefined) return this.cluster.dial(address);
    if (this.cluster.engine) return;
    try {
      await this.discovery.discoverNow();
    } catch (error) {
      throw unavailable(`discovery failed: ${messageOf(error)}`);
    }
  }

  private stepDown(election: string | undefined): void {
    if (election === undefined) return this.leadership.stepDown();
    // A call of `election()` for an unknown name would make this node a candidate.
    const isLed = this.leadership.elections().some(({ name, isLeader }) => name === election && isLeader);
    if (isLed) this.leadership.election(election).stepDown();
  }

  private async end(mode: 'leave' | 'halt', ifHarmless = false): Promise<void> {
    const [what, act] =
      mode === 'leave' ? ['leave the cluster', () => this.cluster.leave()] : ['halt', this.management.halt];
    if (mode === 'leave' && !this.cluster.isMember) throw conflict('this node has already left');
    if (act === undefined)
      throw conflict('halt is not allowed on this node; set allowHalt in its management options');
    const withdraw = this.check.noteIntent();
    try {
      if (ifHarmless) await this.check.assertHarmless(mode);
    } catch (error) {
      withdraw();
      throw error;
    }
    this.logger.warn(`this node was asked to ${what}`);
    const run = async (): Promise<void> => {
      try {
        await act();
        // A halt only begins the shutdown, and the node stays a member until the hooks of the application have run.
        if (mode === 'leave') withdraw();
      } catch (error) {
        withdraw();
        const { message, stack } = asError(error);
        this.logger.error(`this node could not ${what}: ${message}`, stack);
      }
    };
    this.runtime.after(RESPONSE_MS, () => void run());
  }

  /** A rejection is returned as a result, to distinguish it from a failed call. */
  private async answer(detail: unknown): Promise<ProblemBody | null> {
    const command = readCommand(detail);
    if (command === undefined)
      throw new Error('this node does not support that command; it may have another version');
    try {
      await this.obey(command);
      return null;
    } catch (error) {
      if (error instanceof Problem) return problemOf(error) ?? null;
      throw error;
    }
  }
}

function readCommand(detail: unknown): NodeCommand | undefined {
  if (!isRecord(detail)) return undefined;
  const { do: what, address, election } = detail;
  if (what === 'join') return { do: what, address: typeof address === 'string' ? address : undefined };
  if (what === 'stepDown') return { do: what, ...(typeof election === 'string' && { election }) };
  return what === 'leave' || what === 'halt'
    ? { do: what, ifHarmless: detail['ifHarmless'] === true }
    : undefined;
}

function codeOf({ statusCode }: ProblemBody): ProblemCode {
  return statusCode === 409 ? 'CONFLICT' : statusCode === 412 ? 'CLUSTER_CONDITION_FAILED' : 'UNAVAILABLE';
}

function isProblem(value: unknown): value is ProblemBody {
  return isRecord(value) && typeof value['statusCode'] === 'number' && typeof value['message'] === 'string';
}

/** `host:port`. */
export function isAddress(text: string): boolean {
  return text.length <= ADDRESS_CHARS_MAX && parseContactPoint(text) !== undefined;
}
