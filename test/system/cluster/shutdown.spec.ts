/** N6: real processes end when they are asked to, at any time. */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { DemoCluster } from '../../support/demo-cluster.js';
import { DemoNode } from '../../support/demo-node.js';
import { linesOf } from '../../support/lines.js';
import { until } from '../../support/until.js';

const PROGRAMS = join(__dirname, '../../programs');
const ORDERS = 200;
const STARTS = 16;

interface Told {
  readonly outcomes?: Readonly<Record<string, number>>;
  readonly left?: readonly string[];
}

/** Runs a program and collects its output. */
function run(program: string, ...args: string[]) {
  const child: ChildProcess = fork(join(PROGRAMS, program), args, {
    stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
  });
  const told: Told[] = [];
  child.on('message', (message) => void told.push(message as Told));
  return { child, told, lines: linesOf(child), closed: once(child, 'close') };
}

it(`ends by itself after ${ORDERS} applications were started and closed in any order`, async () => {
  const { child, told, lines, closed } = run('start-stop.mjs', String(ORDERS), '7');
  try {
    await closed;
    expect({ code: child.exitCode, lines }).toEqual({ code: 0, lines: [] });
    const [{ outcomes = {}, left = [] } = {}] = told;
    const endings = new Set(Object.keys(outcomes).map((outcome) => outcome.replace(/^.* /, '')));
    expect(endings).toEqual(new Set(['done', 'CLUSTER_STOPPED']));
    expect(left.filter((kind) => kind !== 'PipeWrap')).toEqual([]);
  } finally {
    child.kill('SIGKILL');
  }
});

it('ends by the signal, without an error, at any time during its start', async () => {
  const env = await DemoCluster.environment(3);
  const since = Date.now();
  const first = DemoNode.start('n1@test', env);
  await first.listening();
  const startMs = Date.now() - since;
  await first.end('SIGTERM');
  for (let index = 0; index < STARTS; index++) {
    const node = DemoNode.start('n1@test', { ...env, CLUSTER_WAIT_FOR_QUORUM: String(index % 2 === 0) });
    const moment = Date.now() + (startMs * 1.2 * index) / STARTS;
    await until('the moment comes', () => Date.now() >= moment);
    await node.end('SIGTERM');
    const { exitCode, signalCode } = node.process;
    expect({
      index,
      exitCode,
      signalCode,
      log: node.log.filter((line) => /error|CLUSTER_STOPPED|^\s+at /i.test(line)),
    }).toEqual({ index, exitCode: null, signalCode: 'SIGTERM', log: [] });
  }
});
