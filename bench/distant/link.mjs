import { DelayingProxy } from '../../test/days/dist/real/delaying-proxy.js';

const CHUNK_BYTES = 65_536;

/** Puts a server at a distance. Only its answers wait, because each timer adds its own inaccuracy. */
export async function openLink(serverUrl, latencyMs) {
  const url = new URL(serverUrl);
  let [requests, bytes] = [0, 0];
  const proxy = new DelayingProxy(Number(url.port), (direction) => {
    // A large request arrives in several chunks, of which only the last is not full.
    if (direction === 'request' && proxy.bytes - bytes < CHUNK_BYTES) requests++;
    bytes = proxy.bytes;
    return direction === 'answer' ? latencyMs : null;
  });
  url.port = await proxy.listen();
  return Object.assign(proxy, { url: url.href, countRequests: () => requests });
}
