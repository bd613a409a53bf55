import { NO_LEASE, type Incarnation, type NodeInfo } from '@nest-cluster/protocol';
import { monotonicMs, wallMs } from '../../support/clock.js';
import { createHarness, type ScriptedMachine, type LoopHarness } from './loop-harness.fixture.js';
import type { ControlLoop } from './control-loop.js';
import { MemoryNetwork } from '../../channels/memory-network.js';
import { until } from '../../support/until.fixture.js';

const loops: ControlLoop[] = [];
afterEach(() => Promise.all(loops.splice(0).map((loop) => loop.close())));

async function open(network: MemoryNetwork, name: string): Promise<LoopHarness> {
  const harness = await createHarness(network, name);
  loops.push(harness.loop);
  return harness;
}

const turn = () => new Promise<void>((resolve) => setImmediate(resolve));

function machineOf({ machines }: LoopHarness): ScriptedMachine {
  const machine = machines.at(-1);
  if (!machine) throw new Error('no machine was made');
  return machine;
}

/** Two linked control loops. */
async function pair(): Promise<[LoopHarness, LoopHarness]> {
  const network = new MemoryNetwork();
  const [a, b] = [await open(network, 'a'), await open(network, 'b')];
  machineOf(a).react = ({ type }) =>
    type === 'start' ? [{ type: 'dial', address: b.loop.view.self.address }] : [];
  b.loop.start();
  a.loop.start();
  await until(
    () => machineOf(a).heard().includes('linkOpened') && machineOf(b).heard().includes('linkOpened'),
  );
  return [a, b];
}

const idOf = ({ loop }: LoopHarness): Incarnation => loop.view.self.incarnation;

describe('ControlLoop', () => {
  it('draws a new identity with the listening address (T1)', async () => {
    const network = new MemoryNetwork();
    const [a, b] = [(await open(network, 'a')).loop.view.self, (await open(network, 'b')).loop.view.self];
    expect(a).toMatchObject({ name: 'a', address: expect.stringMatching(/^127\.0\.0\.1:\d+$/) as string });
    expect(a.incarnation).toMatch(/^[0-9a-f]{32}$/);
    expect(a.incarnation).not.toBe(b.incarnation);
  });

  it('decodes messages for the machine, and sends its messages to the peer', async () => {
    const [a, b] = await pair();
    machineOf(a).react = (input) =>
      input.type === 'stepDown'
        ? [{ type: 'send', to: idOf(b), message: { type: 'resigned', token: 5 } }]
        : [];
    a.loop.input({ type: 'stepDown' });
    await until(() => machineOf(b).heard().includes('message'));
    expect(machineOf(b).inputs.at(-1)).toEqual({
      type: 'message',
      from: idOf(a),
      message: { type: 'resigned', token: 5 },
    });
  });

  it('drops and counts invalid bytes (W5)', async () => {
    const network = new MemoryNetwork();
    const b = await open(network, 'b');
    const stranger = network.transport({ name: 'x', host: '127.0.0.1', port: 0 });
    await stranger.listen();
    const opened = new Promise<void>((resolve) => {
      stranger.start(
        { ...b.loop.view.self, incarnation: 'f'.repeat(32) as Incarnation },
        { opened: () => resolve(), closed() {}, dialFailed() {}, frame() {}, rejected() {} },
      );
    });
    b.loop.start();
    stranger.dial(b.loop.view.self.address);
    await opened;
    for (let count = 0; count < 50; count++) stranger.send(idOf(b), Uint8Array.of(0xff, count, 1, 2));
    await until(() => b.loop.counters().rejected.frameInvalid === 50);
    expect(machineOf(b).heard()).not.toContain('message');
    b.loop.acknowledged();
    const rejections = () =>
      b.reports.flatMap((report) => (report.type === 'update' ? report.update.rejections : []));
    await until(() => rejections().length > 0);
    expect(rejections()).toMatchObject([{ reason: 'frameInvalid' }]);
    await stranger.close();
  });

  it('steps one input at a time, including those that its own effects cause', async () => {
    const a = await open(new MemoryNetwork(), 'a');
    let depth = 0;
    machineOf(a).react = (input) => {
      expect(++depth).toBe(1);
      if (input.type === 'start') a.loop.input({ type: 'stepDown' });
      depth--;
      return [];
    };
    a.loop.start();
    expect(machineOf(a).heard()).toEqual(['start', 'stepDown']);
  });

  it('ticks by the deadline of the machine', async () => {
    const a = await open(new MemoryNetwork(), 'a');
    const machine = machineOf(a);
    machine.deadline = monotonicMs() + 20;
    const ticked = new Promise<number>((resolve) => {
      machine.react = ({ type }) => {
        if (type !== 'tick') return [];
        machine.deadline = Infinity;
        resolve(monotonicMs());
        return [];
      };
    });
    const { deadline } = machine;
    a.loop.start();
    await expect(ticked).resolves.toBeGreaterThanOrEqual(deadline);
  });

  it('publishes the lease, and clears it when the machine fails (L1)', async () => {
    const a = await open(new MemoryNetwork(), 'a');
    machineOf(a).react = ({ type }) => {
      if (type === 'stepDown') throw new Error('invariant broken');
      return [
        { type: 'lease', lease: { until: monotonicMs() + 9_000, wallUntil: wallMs() + 9_000, token: 3 } },
      ];
    };
    a.loop.start();
    expect(a.cell.token()).toBe(3);
    a.loop.input({ type: 'stepDown' });
    expect([a.cell.until(), a.failures.map(({ message }) => message)]).toEqual([0, ['invariant broken']]);
    a.loop.input({ type: 'workEnded', token: 3 });
    expect(machineOf(a).heard()).toEqual(['start', 'stepDown']);
  });

  it('sends one update per turn, with the resulting view', async () => {
    const a = await open(new MemoryNetwork(), 'a');
    const other: NodeInfo = { ...a.loop.view.self, incarnation: 'b'.repeat(32) as Incarnation };
    const machine = machineOf(a);
    a.loop.start();
    machine.react = ({ type }) =>
      type === 'stepDown' ? [{ type: 'event', event: { type: 'nodeUp', node: other } }] : [];
    a.loop.input({ type: 'stepDown' });
    machine.members = [...machine.members, { node: other, status: 'up', upSince: 0, seen: true }];
    a.loop.input({ type: 'workEnded', token: 1 });
    await until(() => a.reports.length > 0);
    expect(a.reports).toMatchObject([
      { type: 'update', update: { events: [{ type: 'nodeUp' }], view: { members: { length: 2 } } } },
    ]);
  });

  it('sends no update before the last one is acknowledged', async () => {
    const a = await open(new MemoryNetwork(), 'a');
    a.loop.start();
    await until(() => a.reports.length > 0);
    machineOf(a).react = () => [{ type: 'event', event: { type: 'nameFreed' } }];
    a.loop.input({ type: 'stepDown' });
    await turn();
    a.loop.input({ type: 'stepDown' });
    await turn();
    expect(a.reports).toHaveLength(1);
    a.loop.acknowledged();
    expect(a.reports[1]).toMatchObject({
      update: { events: [{ type: 'nameFreed' }, { type: 'nameFreed' }] },
    });
  });

  it('leaves before links close, opens no link while it is out, and rejoins as a new incarnation (M5, D4)', async () => {
    const [a, b] = await pair();
    const before = idOf(a);
    machineOf(a).react = ({ type }) =>
      type === 'leave'
        ? [
            { type: 'lease', lease: NO_LEASE },
            { type: 'send', to: idOf(b), message: { type: 'resigned', token: 1 } },
          ]
        : [];
    await a.loop.leave();
    await until(() => machineOf(b).heard().includes('linkClosed'));
    expect(machineOf(b).heard().slice(-2)).toEqual(['message', 'linkClosed']);
    expect(a.loop.view).toMatchObject({ state: 'red', members: [{ status: 'left' }] });

    const { self } = a.loop.rejoin();
    expect([self.name, self.address]).toEqual(['a', a.loop.view.self.address]);
    expect(self.incarnation).not.toBe(before);
    expect(machineOf(a).heard()).toEqual(['start', 'contacts']);
  });

  it('stays idle after it has left', async () => {
    const [a] = await pair();
    await a.loop.leave();
    a.loop.rejoin();
    const left = monotonicMs();
    const machine = machineOf(a);
    let looks = 0;
    machine.nextDeadline = () => {
      if (monotonicMs() > left + 1_000) looks++;
      return Infinity;
    };
    await until(() => monotonicMs() > left + 1_200);
    expect(looks).toBeLessThan(20);
  });

  it('leaves no timer or handle when closed', async () => {
    const a = await open(new MemoryNetwork(), 'a');
    a.loop.start();
    await a.loop.close();
    const heard = machineOf(a).heard().length;
    a.loop.input({ type: 'tick' });
    expect(machineOf(a).heard()).toHaveLength(heard);
  });
});
