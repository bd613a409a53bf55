// One owner for each id: the time until the first owner, the spread, the moves of a deploy, a takeover, and a routed call.
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { startEngine } from '../../scripts/engines.ts';
import { median, ms } from '../figures.mjs';
import { askAll, clusterEnv, engineEnv, Processes, until } from '../processes.mjs';

const NODE = fileURLToPath(new URL('node.mjs', import.meta.url));
const BACKENDS = { mesh: undefined, PostgreSQL: 'postgres', Redis: 'redis' };
/** A platform notices a ready node with its next probe. */
const PROBE_MS = 1_000;
/** A new cluster cannot prove that a name is new for about a lease. */
const FIRST_LEASE_MS = 7_000;
const OPENED_AT_ONCE = 20;
const IDS = { timed: 30, spread: 300, all: 1_000 };

const listNames = (from, to) => Array.from({ length: to - from }, (_, at) => `account:${from + at}`);
const sum = (values) => values.reduce((total, each) => total + each, 0);

export async function benchOwners({ only, quick }, row) {
  for (const [backend, engine] of Object.entries(BACKENDS).filter(([name]) => only.test(name)))
    await Processes.using(async (processes) => {
      const server =
        engine && (await startEngine(engine).catch((error) => console.log(`not measured: ${error.message}`)));
      if (engine && !server) return;
      if (server) processes.servers.push(server.child);
      const env = server ? engineEnv(server.url) : clusterEnv(3);
      const fleet = new Fleet(processes, env);
      await Promise.all([fleet.start(), fleet.start(), fleet.start()]);
      await pause(FIRST_LEASE_MS);
      row(backend, { heading: 'backend', columns: await measure(fleet, quick ? 300 : 2_000) });
    });
}

async function measure(fleet, calls) {
  const firsts = [];
  for (const [at, name] of listNames(0, IDS.timed).entries())
    firsts.push(await fleet.timeFirstOwner(name, at));
  await fleet.open(IDS.spread);
  const [routed, http] = await timeCalls(fleet.nodes, calls);
  const startAndProbe = () => fleet.start().then(() => pause(PROBE_MS));
  const startingFirst = await fleet.countMoves(() => startAndProbe().then(() => fleet.stopOldest()));
  const inPlace = await fleet.countMoves(() => fleet.stopOldest().then(startAndProbe));
  await fleet.start();
  const spread = await fleet.awaitEven();
  await fleet.stopOldest();
  await fleet.open(IDS.all);
  return {
    'first owner': `${ms(median(firsts))}, at most ${ms(Math.max(...firsts))}`,
    'spread after a scale-up': spread.join(', '),
    'moves in a deploy': `${startingFirst.toFixed(2)}, in place ${inPlace.toFixed(2)}`,
    'takeover after a kill': ms(await fleet.timeTakeover()),
    'routed call': `${ms(routed)}, HTTP ${ms(http)}`,
  };
}

/** Both kinds of calls go between the same two processes, in turns. The first round only compiles the code. */
async function timeCalls([caller, owner], count) {
  const [[name]] = await owner.ask('listHeld');
  const [routed, http] = [[], []];
  for (let round = 0; round <= 4; round++) {
    const times = [
      await caller.ask('call', { name, count: count / 4 }),
      await caller.ask('request', { port: owner.hello.port, count: count / 4 }),
    ];
    if (round > 0) [routed, http].forEach((all, at) => all.push(...times[at]));
  }
  return [median(routed), median(http)];
}

class Fleet {
  /** The oldest comes first. */
  nodes = [];
  #started = 0;
  #ids = 0;
  /** The terms of the nodes that have stopped. */
  #endedTerms = 0;
  #processes;
  #env;

  constructor(processes, env) {
    [this.#processes, this.#env] = [processes, env];
  }

  async start() {
    const node = await this.#processes.start(NODE, {
      ...this.#env,
      CLUSTER_NODE_NAME: `node-${++this.#started}@bench`,
    });
    await until(() => node.ask('isReady'));
    this.nodes.push(node);
  }

  async stopOldest() {
    const node = this.nodes.shift();
    await node.ask('close');
    this.#endedTerms += (await node.ask('count')).terms;
    node.child.kill('SIGKILL');
    await this.#awaitOwners();
  }

  async timeFirstOwner(name, at) {
    const since = await this.nodes[at % this.nodes.length].ask('open', [name]);
    this.#ids++;
    await this.#awaitOwners();
    return (await askAll(this.nodes, 'findStart', name)).find((each) => each !== null) - since;
  }

  async open(total) {
    for (let from = this.#ids; from < total; from += OPENED_AT_ONCE)
      await this.nodes[0].ask('open', listNames(from, Math.min(from + OPENED_AT_ONCE, total)));
    this.#ids = total;
    await this.awaitEven();
  }

  async awaitEven() {
    let counts;
    const allowed = this.#ids / this.nodes.length / 10 + 1;
    await until(
      async () => {
        counts = await this.#countHeld();
        return sum(counts) === this.#ids && Math.max(...counts) - Math.min(...counts) <= allowed;
      },
      undefined,
      100,
    );
    return counts;
  }

  /** Replaces each node, and returns the new terms for each id until all is even again. */
  async countMoves(replaceOne) {
    const countTerms = async () =>
      this.#endedTerms + sum((await askAll(this.nodes, 'count')).map(({ terms }) => terms));
    const before = await countTerms();
    for (let left = this.nodes.length; left > 0; left--) await replaceOne();
    await this.awaitEven();
    return ((await countTerms()) - before) / this.#ids;
  }

  /** From the kill of the youngest node until the last of its ids has an owner again. */
  async timeTakeover() {
    const since = await this.nodes[0].ask('now');
    this.nodes.pop().child.kill('SIGKILL');
    await this.#awaitOwners();
    return Math.max(...(await askAll(this.nodes, 'listHeld')).flat().map(([, at]) => at)) - since;
  }

  async #countHeld() {
    return (await askAll(this.nodes, 'count')).map(({ held }) => held);
  }

  #awaitOwners() {
    return until(async () => sum(await this.#countHeld()) === this.#ids, undefined, 50);
  }
}
