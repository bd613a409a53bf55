import { createServer, type Server } from 'node:net';
import { createInterface } from 'node:readline';

export interface ProviderEvent {
  readonly type: 'connected' | 'connected twice' | 'disconnected' | 'message';
  readonly account: string;
  readonly text?: string;
}

/** Stands for a messenger that allows one connection for each account. */
export function createProvider(report: (event: ProviderEvent) => void): Server {
  const connected = new Set<string>();
  return createServer({ noDelay: true }, (socket) => {
    let account: string | undefined;
    const logOut = (): void => {
      if (account !== undefined && connected.delete(account)) report({ type: 'disconnected', account });
      account = undefined;
    };
    const take = (text: string): void => {
      if (account !== undefined) {
        report({ type: 'message', account, text });
        socket.write('ok\n');
      } else if (connected.has(text)) {
        report({ type: 'connected twice', account: text });
        lines.close();
        socket.destroy();
      } else {
        connected.add((account = text));
        report({ type: 'connected', account });
      }
    };
    const lines = createInterface(socket)
      .on('line', (line) => socket.destroyed || take(line.slice(1, -1)))
      .on('close', logOut)
      .on('error', logOut);
  });
}
