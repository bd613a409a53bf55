/** A leader returns after the others have continued without it, on a branch of their own (V11). */
import { ANY, RegisterCluster, type RegisterNode } from './cluster.fixture.js';

let cluster: RegisterCluster;
let former: RegisterNode;
let survivor: RegisterNode;
let third: RegisterNode;

beforeEach(() => {
  cluster = new RegisterCluster('abc', {}, () => 7);
  [former, survivor, third] = cluster.nodes as [RegisterNode, RegisterNode, RegisterNode];
  cluster.lead(former, 10);
  for (const key of ['job', 'schedule']) former.write(key, 'due');
  cluster.pass(10);
});

function claimBoth(): void {
  for (const key of ['job', 'schedule']) former.write(key, 'claimed');
}

function recoverAndRunBoth(): void {
  cluster.crash(third);
  const others = [survivor, cluster.start('c'), cluster.start('d')];
  cluster.isolate(former);
  former.lease = undefined;
  survivor.feed({ type: 'recovered' });
  cluster.lead(survivor, 20, others);
  survivor.write('job', 'done');
  survivor.call({ type: 'delete', key: 'schedule', condition: ANY });
  cluster.pass(1_000);
}

function meet(leader: RegisterNode): void {
  // The calls of the former leader are over, so it does not repeat them.
  cluster.pass(6_000);
  for (const node of cluster.alive) if (node !== former) cluster.link(former, node);
  if (leader === former) cluster.lead(former, 30);
  else former.report(survivor, 20);
  cluster.pass(200);
}

function readReplicas(): Record<string, string>[] {
  return cluster.alive.map(({ machine }) =>
    Object.fromEntries(Array.from(machine.registers, ([key, { value }]) => [key, value])),
  );
}

describe.each(['follows', 'leads again'])('a former leader that %s', (role) => {
  const next = (): RegisterNode => (role === 'follows' ? survivor : former);

  it('drops the changes that it has made while it was cut off', () => {
    cluster.isolate(former);
    claimBoth();
    recoverAndRunBoth();
    meet(next());
    expect(readReplicas()).toEqual(Array(4).fill({ job: 'done' }));
  });

  it('brings an acknowledged change that only it has, even if unanswered ones follow', () => {
    cluster.isolate(survivor);
    former.write('order', 'paid');
    cluster.pass(10);
    cluster.isolate(former);
    former.write('order', 'paid');
    recoverAndRunBoth();
    meet(next());
    expect(readReplicas()).toEqual(Array(4).fill({ job: 'done', order: 'paid' }));
  });

  it('changes nothing when it wakes up without its lease', () => {
    cluster.isolate(survivor);
    former.write('order', 'paid');
    cluster.pass(10);
    recoverAndRunBoth();
    claimBoth();
    meet(next());
    expect(readReplicas()).toEqual(Array(4).fill({ job: 'done', order: 'paid' }));
  });
});
