/** Logs each change and each export that is asked for over HTTP, and emits it as an event. Neither contains a value or a token. */
import { Inject, Injectable } from '@nestjs/common';
import { ManagementActionEvent, type ManagementAction } from '@nest-cluster/core';
import {
  isRecord,
  messageOf,
  OWN_EVENTS,
  RUNTIME,
  TextLogger,
  type Runtime,
  type EventDispatcher,
} from '@nest-cluster/core/internal';
import { incomingOf, type HttpRequest } from '../http/http.js';
import { INTERNAL, problemOf } from '../http/problem.js';
import { RESOLVED_MANAGEMENT, type ResolvedManagement } from '../management-options.js';
import { KeyMask } from './key-mask.js';

export interface Intent {
  readonly action: ManagementAction;
  readonly target: string;
  /** It is read at the end, so the work can add its results. */
  readonly details?: ManagementActionEvent['details'];
}

const USER_FIELDS = ['username', 'email', 'sub', 'id', 'userId'];
/** A valid key or name is never cut. */
const TEXT_CHARS_MAX = 600;

@Injectable()
export class AuditLog {
  private readonly logger = new TextLogger('ClusterManagement');

  constructor(
    @Inject(OWN_EVENTS) private readonly events: EventDispatcher,
    @Inject(RESOLVED_MANAGEMENT) private readonly management: ResolvedManagement,
    @Inject(KeyMask) private readonly mask: KeyMask,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {}

  /** A failure is recorded too, because a write without an acknowledgement may still take effect. */
  async recordAction<Result>(
    request: HttpRequest,
    intent: Intent,
    work: () => Result | Promise<Result>,
  ): Promise<Result> {
    // A closed connection has no address any more.
    const address = request.ip ?? incomingOf(request).socket.remoteAddress ?? 'unknown';
    const caller = {
      user: this.findUser(request)?.slice(0, TEXT_CHARS_MAX) ?? null,
      address: address.replace(/^::ffff:/, '').slice(0, TEXT_CHARS_MAX),
    };
    let code: string | null = null;
    try {
      return await work();
    } catch (error) {
      code = (problemOf(error) ?? INTERNAL).code;
      throw error;
    } finally {
      const { action, target, details } = intent;
      this.reportEvent(
        new ManagementActionEvent(
          action,
          target.slice(0, TEXT_CHARS_MAX),
          { ...details },
          caller,
          code,
          this.runtime.wall(),
        ),
      );
    }
  }

  private reportEvent(event: ManagementActionEvent): void {
    const { action, target, details, caller, error } = event;
    const user = caller.user === null ? '' : ` by ${JSON.stringify(caller.user)}`;
    const more = Object.keys(details).length === 0 ? '' : ` ${JSON.stringify(details)}`;
    const line = `${action} ${JSON.stringify(this.mask.maskKey(target))}${user} from ${caller.address}${more}`;
    if (error === null) this.logger.log(line);
    else this.logger.warn(`${line} failed with ${error}`);
    this.events.emit(event);
  }

  private findUser(request: HttpRequest): string | undefined {
    const { userOf } = this.management;
    try {
      const user: unknown = userOf ? Reflect.apply(userOf, undefined, [request]) : request.user;
      const names = isRecord(user) ? USER_FIELDS.map((field) => user[field]) : [user];
      return names.find((name) => typeof name === 'string' || typeof name === 'number')?.toString();
    } catch (error) {
      this.logger.warn(`userOf has failed, so an action is logged without its user: ${messageOf(error)}`);
      return undefined;
    }
  }
}
