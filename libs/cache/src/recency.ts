/** The entries of a cache from the least to the most recently used, with their sizes. Each operation takes constant time. */

interface Link {
  readonly key: string;
  bytes: number;
  /** The value of `clock` when all nodes last learned of a use. */
  sharedAt: number;
  older: Link | undefined;
  newer: Link | undefined;
}

export class Recency {
  bytes = 0;
  private readonly links = new Map<string, Link>();
  private oldest: Link | undefined;
  private newest: Link | undefined;
  /** Number of writes so far. Without writes, nothing is evicted, and no use has to be shared. */
  private clock = 0;

  get size(): number {
    return this.links.size;
  }

  get coldest(): { readonly key: string; readonly bytes: number } | undefined {
    return this.oldest;
  }

  set(key: string, bytes: number): void {
    this.delete(key);
    const link: Link = { key, bytes, sharedAt: ++this.clock, older: undefined, newer: undefined };
    this.links.set(key, link);
    this.bytes += bytes;
    this.append(link);
  }

  delete(key: string): void {
    const link = this.links.get(key);
    if (link === undefined) return;
    this.links.delete(key);
    this.bytes -= link.bytes;
    this.unlink(link);
  }

  /** Returns true if the other nodes should learn of this use: there, the entry has gone a quarter of the way to its eviction. */
  use(key: string): boolean {
    const link = this.links.get(key);
    if (link === undefined) return false;
    this.unlink(link);
    this.append(link);
    if (this.clock - link.sharedAt <= this.size / 4) return false;
    link.sharedAt = this.clock;
    return true;
  }

  private append(link: Link): void {
    link.older = this.newest;
    link.newer = undefined;
    if (this.newest === undefined) this.oldest = link;
    else this.newest.newer = link;
    this.newest = link;
  }

  private unlink({ older, newer }: Link): void {
    if (older === undefined) this.oldest = newer;
    else older.newer = newer;
    if (newer === undefined) this.newest = older;
    else newer.older = older;
  }
}
