// Floods the leader of three small nodes on each backend, and counts the requests of many elections. A node that dies fails the benchmark.
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { startEngine } from '../../scripts/engines.ts';
import { openLink } from '../distant/link.mjs';
import { askAll, clusterEnv, cpuMicros, engineEnv, Processes, until } from '../processes.mjs';

const NODE = fileURLToPath(new URL('flood-node.mjs', import.meta.url));
const HEAP_MB = 256;
const LATENCY_MS = 5;
const IDLE_MS = 10_000;
const BACKENDS = { mesh: undefined, PostgreSQL: 'postgres', Redis: 'redis' };

export async function benchFloods({ only }, row) {
  const names = await Processes.using(async (processes) =>
    (await processes.start(NODE, clusterEnv(1))).ask('floods'),
  );
  for (const [title, engine] of Object.entries(BACKENDS))
    await Processes.using(async (processes) => {
      const server = engine && (await startEngine(engine));
      if (server) processes.servers.push(server.child);
      const isChosen = (what) => only.test(`${title}: ${what}`);
      const measure = (what, url, act) =>
        Processes.using(async (own) => row(`${title}: ${what}`, await act(await startCluster(own, url))));
      for (const name of names.filter(isChosen))
        await measure(name, server?.url, (nodes) => flood(nodes, name));
      if (isChosen('a job that yields once a second'))
        await measure('a job that yields once a second', server?.url, compute);
      if (!server || !isChosen('1,000 elections')) return;
      const link = await openLink(server.url, LATENCY_MS);
      await measure('1,000 elections', link.url, (nodes) => elect(nodes, link));
      link.close();
    });
}

async function startCluster(processes, url) {
  const env = url ? engineEnv(url) : clusterEnv(3);
  const nodes = await Promise.all(
    ['a', 'b', 'c'].map((name) => processes.start(NODE, { ...env, CLUSTER_NODE_NAME: name }, HEAP_MB)),
  );
  for (const node of nodes) await until(() => node.ask('start'));
  await until(async () => (await askAll(nodes, 'state')).some(({ isLeader }) => isLeader), undefined, 100);
  const states = await askAll(nodes, 'state');
  // The leader comes first.
  return nodes.toSorted(
    (one, other) => states[nodes.indexOf(other)].token - states[nodes.indexOf(one)].token,
  );
}

/** Says whether the first node has led all the time, and whether all nodes still have the keys of the start. */
async function judge(nodes, token, wasAborted) {
  const hasLed = !wasAborted && (await nodes[0].ask('state')).token === token;
  const hasKeys = (await askAll(nodes, 'countEarlier')).every((count) => count === nodes.length);
  if (!hasLed || !hasKeys) process.exitCode = 1;
  return `${hasLed ? 'same leader' : 'LEAD LOST'}, ${hasKeys ? 'all keys' : 'KEYS LOST'}`;
}

async function flood(nodes, name) {
  const { token } = await nodes[0].ask('state');
  const { ends, turnMs, wasAborted } = await nodes[0].ask('flood', name);
  const figure = Object.entries(ends)
    .map(([end, count]) => `${count} ${end}`)
    .join(', ');
  return { figure, baseline: `${await judge(nodes, token, wasAborted)}, turn ${Math.round(turnMs)} ms` };
}

async function compute(nodes) {
  const { token } = await nodes[0].ask('state');
  await nodes[0].ask('compute');
  const readJobs = async () => (await askAll(nodes, 'state')).map(({ job }) => job);
  await until(
    async () => (await readJobs()).some(({ slices, aborts }) => slices === 12 || aborts > 0),
    undefined,
    500,
  );
  const wasAborted = (await readJobs()).some(({ aborts }) => aborts > 0);
  return { figure: wasAborted ? 'aborted' : 'ended', baseline: await judge(nodes, token, wasAborted) };
}

async function elect(nodes, link) {
  const { token } = await nodes[0].ask('state');
  const readTerms = async () => (await askAll(nodes, 'tokens')).flat();
  const measure = async (count) => {
    await askAll(nodes, 'enter', count);
    await until(async () => (await readTerms()).length === count, undefined, 500);
    await sleep(2_000);
    const [terms, requests, micros] = [await readTerms(), link.countRequests(), await cpuMicros(nodes)];
    await sleep(IDLE_MS);
    const perSecond = (amount) => (amount / nodes.length / IDLE_MS) * 1_000;
    const rate = perSecond(link.countRequests() - requests);
    const text = `${rate.toFixed(1)}/s, ${Math.round(perSecond((await cpuMicros(nodes)) - micros) / 1_000)} ms/s`;
    return { rate, text, hasChanged: (await readTerms()).join() !== terms.join() };
  };
  const [one, hundred, all] = [await measure(1), await measure(100), await measure(1_000)];
  const verdict = await judge(nodes, token, hundred.hasChanged || all.hasChanged);
  return {
    figure: all.text,
    baseline: `100: ${hundred.text}; 1: ${one.text}; ${verdict}`,
    ratio: all.rate / one.rate,
    atMost: 1.5,
  };
}
