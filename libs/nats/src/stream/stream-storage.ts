/** What NATS may lose, by the way it stores a stream. */

export interface StreamStorage {
  /** False if the stream is only in the memory of the servers. */
  readonly isOnDisk: boolean;
  /** Number of servers that store the stream. */
  readonly replicas: number;
  /** The stream is outside the cluster of the connected server, as behind a leaf node. */
  readonly isRemote?: boolean;
}

/** `best-effort` if a restart of one server deletes the stream. */
export function guaranteeOf(storage: StreamStorage | undefined): 'engine' | 'best-effort' {
  return storage === undefined || storage.isOnDisk || storage.replicas >= 3 ? 'engine' : 'best-effort';
}

/**
 * Clients cannot read `sync_interval`. By default, servers write to the disk every two minutes.
 *
 * @param lost what happens after a power failure, such as `two nodes may lead`
 * @param content what the stream contains
 */
export function limitsOf(
  storage: StreamStorage | undefined,
  lost: string,
  content: string,
): readonly string[] {
  if (storage === undefined) return [];
  const isCluster = storage.replicas >= 3;
  if (storage.isOnDisk) {
    // A server that has forgotten a write can form a majority with those that never had it.
    const failure = isCluster ? 'one NATS server fails' : 'the NATS server fails';
    return [`If the power of ${failure}, ${lost}, unless sync_interval is always.`];
  }
  const restart = isCluster ? 'most NATS servers restart at the same time' : 'the NATS server restarts';
  return [`If ${restart}, ${content} are deleted, because their stream is in memory.`];
}
