/**
 * Runs in a container beside the application, because the test itself may have no route to a Service or to a network of Docker.
 * It sends the requests that it reads from its input, and prints their answers and the notes of the nodes.
 */
import { createServer, request } from 'node:http';
import { createInterface } from 'node:readline';
import { json, text } from 'node:stream/consumers';
import type { Note } from '../application/notes.js';

export interface Answer {
  /** The HTTP status, or the code of an error. */
  readonly status: number | string;
  readonly body: string;
}

export type Order =
  | { readonly type: 'hold'; readonly isHolding: boolean }
  | { readonly type: 'request'; readonly id: number; readonly method: string; readonly url: string };

export type Report =
  | { readonly type: 'listening' }
  | { readonly type: 'note'; readonly note: Note }
  | { readonly type: 'answer'; readonly id: number; readonly answer: Answer };

const REQUEST_MS = 20_000;
let isHolding = false;

const print = (report: Report): void => console.log(JSON.stringify(report));

/** Each request has its own connection, so the platform chooses a node for each, and no request meets the close of an idle one. */
function sendRequest(method: string, url: string): Promise<Answer> {
  return new Promise<Answer>((resolve, reject) => {
    request(url, { method, agent: false, signal: AbortSignal.timeout(REQUEST_MS) }, (response) =>
      resolve(text(response).then((body) => ({ status: response.statusCode ?? 0, body }))),
    )
      .on('error', reject)
      .end();
  }).catch((error: NodeJS.ErrnoException) => ({ status: error.code ?? error.message, body: '' }));
}

createServer((incoming, response) => {
  const address = incoming.socket.remoteAddress ?? '';
  json(incoming).then(
    (note) => {
      print({ type: 'note', note: { ...(note as Note), address } });
      response.end(isHolding ? 'hold' : 'go');
    },
    () => response.destroy(),
  );
}).listen(4000, '0.0.0.0', () => print({ type: 'listening' }));

for await (const line of createInterface({ input: process.stdin })) {
  const order = JSON.parse(line) as Order;
  if (order.type === 'hold') ({ isHolding } = order);
  else
    void sendRequest(order.method, order.url).then((answer) =>
      print({ type: 'answer', id: order.id, answer }),
    );
}
process.exit();
