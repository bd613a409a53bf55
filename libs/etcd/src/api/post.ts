/** Sends requests with Node's HTTP client and its global agents, which keep connections open. `fetch` is slower. */
import { request as http } from 'node:http';
import { request as https } from 'node:https';
import type { EtcdFetch } from './exchange.js';

export const post: EtcdFetch = (url, { method, headers, body, signal }) =>
  new Promise((resolve, reject) => {
    const target = new URL(url);
    const request = (target.protocol === 'https:' ? https : http)(target, { method, headers, signal });
    request.on('response', (response) => resolve({ status: response.statusCode ?? 0, body: response }));
    request.on('error', reject);
    request.end(body);
  });
