import { DelayingProxy } from '../../test/days/dist/real/delaying-proxy.js';

/** Puts a server at a distance. Only its answers wait, because each timer adds its own inaccuracy. */
export async function openLink(serverUrl, latencyMs) {
  const url = new URL(serverUrl);
  let requests = 0;
  const proxy = new DelayingProxy(Number(url.port), (direction) => {
    if (direction === 'request') requests++;
    return direction === 'answer' ? latencyMs : null;
  });
  url.port = await proxy.listen();
  return Object.assign(proxy, { url: url.href, countRequests: () => requests });
}
