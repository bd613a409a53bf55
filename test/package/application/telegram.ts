/** A stand-in for the long polling of Telegram's Bot API. As there, a second poll ends the first one with a conflict. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';

interface Poll {
  readonly offset?: number;
  readonly limit?: number;
  readonly timeout?: number;
}

export class Telegram {
  conflicts = 0;
  /** The id of the last update. They begin at 1. */
  sent = 0;
  /** While set, a bot that connects waits for its answer. */
  connecting: (() => void)[] | undefined;
  private confirmed = 0;
  private waiting: ServerResponse | undefined;
  private readonly server = createServer((request, response) => {
    this.serve(request, response).catch(() => response.destroy());
  });

  async listen(): Promise<string> {
    await once(this.server.listen(0, '127.0.0.1'), 'listening');
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  sendUpdate(): void {
    this.sent++;
    if (this.waiting) this.answerPoll(this.waiting);
    this.waiting = undefined;
  }

  close(): void {
    this.server.close().closeAllConnections();
  }

  private async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { offset = 0, limit, timeout } = JSON.parse((await text(request)) || '{}') as Poll;
    if (!request.url?.endsWith('/getUpdates')) {
      await new Promise<void>((resolve) => (this.connecting ? this.connecting.push(resolve) : resolve()));
      return reply(response, { ok: true, result: { id: 1, is_bot: true, username: 'rules_bot' } });
    }
    if (this.waiting) {
      this.conflicts++;
      reply(this.waiting, { ok: false, error_code: 409, description: 'Conflict' });
      this.waiting = undefined;
    }
    this.confirmed = Math.max(this.confirmed, offset - 1);
    if (this.confirmed < this.sent || !timeout) return this.answerPoll(response, limit);
    this.waiting = response;
    response.once('close', () => this.waiting === response && (this.waiting = undefined));
  }

  private answerPoll(response: ServerResponse, limit = 100): void {
    const result = Array.from({ length: Math.min(limit, this.sent - this.confirmed) }, (_, index) => ({
      update_id: this.confirmed + index + 1,
      message: { message_id: 1, date: 0, chat: { id: 1, type: 'private' }, text: 'hello' },
    }));
    reply(response, { ok: true, result });
  }
}

function reply(response: ServerResponse, body: object): void {
  response.setHeader('content-type', 'application/json').end(JSON.stringify(body));
}
