/** Which socket.io server of this node corresponds to one of another node. Versions of an application may have different ones. */

export interface ServerAddress {
  readonly path: string;
  readonly port: string;
  /** Ports of all servers with this path on its node, in the order of creation. */
  readonly ports: readonly string[];
}

export interface NamespaceAddress extends ServerAddress {
  readonly namespace: string;
}

/**
 * Among servers with the same path, equal ports correspond. Nodes on one host need different ports, so the remaining ones
 * correspond in order, if both nodes have equally many.
 */
export function correspondingPort(
  { port, ports }: ServerAddress,
  own: readonly string[],
): string | undefined {
  if (own.includes(port)) return port;
  const there = ports.filter((one) => !own.includes(one));
  const here = own.filter((one) => !ports.includes(one));
  return there.length === here.length ? here[there.indexOf(port)] : undefined;
}
