/** socket.io servers in real processes. One of them is killed while others wait for it. */
import { StoreDriver } from '../../support/store-driver.js';
import { forkNodes } from '../../support/fork-nodes.js';
import { until } from '../../support/until.js';

const NAMES = ['a@chat', 'b@chat', 'c@chat'];

it('calls that wait for a killed node end without it, long before their timeout', async () => {
  const nodes = await forkNodes('socket-node.mjs', NAMES);
  const [first, , third] = nodes as [StoreDriver, StoreDriver, StoreDriver];
  try {
    await until('all know each other', async () =>
      (await Promise.all(nodes.map((node) => node.ask('servers')))).every((count) => count === 3),
    );
    await expect(first.ask('fetch')).resolves.toBe(3);
    third.signal('SIGSTOP');
    const waiting = Promise.all([first.ask('fetch'), first.ask('askClients'), first.ask('askServers')]);
    // The node has sent the questions before it answers this.
    await first.ask('servers');
    third.signal('SIGKILL');
    const [sockets, clients, servers] = await waiting;
    expect(sockets).toBe(2);
    expect((clients as string[]).sort()).toEqual(NAMES.slice(0, 2));
    expect(servers).toEqual(['b@chat']);
  } finally {
    await Promise.all(nodes.map((node) => node.end()));
  }
});
