/** Names of keys and channels. */

/**
 * A key of this cluster, such as `nest-cluster:{shop}:lease`. The braces are a hash tag: Redis Cluster stores all
 * keys of a cluster on the same node. Names are encoded, because they may contain braces and colons.
 */
export function keyOf(
  prefix: string,
  cluster: string,
  part:
    | 'lease'
    | 'elections'
    | 'nodes'
    | 'store'
    | 'members'
    | 'locks'
    | 'sessions'
    | 'records'
    | 'counts'
    | 'packets'
    | 'schedules',
  name?: string,
): string {
  const key = `${prefix}:{${encodeName(cluster)}}:${part}`;
  return name === undefined ? key : `${key}:${encodeName(name)}`;
}

/** `Buffer` replaces incomplete characters, which cannot be encoded. */
export function encodeName(name: string): string {
  return encodeURIComponent(Buffer.from(name).toString());
}
