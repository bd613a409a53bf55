/**
 * Makes the iterator of Keyv 5 yield whole keys. It cuts each key at the first colon, which is wrong without a namespace, as in Nest's
 * `CacheModule`, and with a colon in the namespace. With `useKeyPrefix: false` it cuts nothing, and it does not tell its adapter which
 * applies. But only a Keyv that cuts reads the adapter's namespace for each key, to skip keys that lack it. So the adapter shows a
 * placeholder during an iteration: the first key either arrives whole, or is skipped and offered again with the placeholder to cut off.
 */

const PLACEHOLDER = '\0namespace';

type Entries<Value> = AsyncGenerator<[key: string, value: Value]>;

export class WholeKeys {
  /** What Keyv has set. */
  namespace: string | undefined;
  private iterations = 0;
  private reads = 0;

  showNamespace(): string | undefined {
    if (this.iterations === 0) return this.namespace;
    this.reads++;
    return PLACEHOLDER;
  }

  /** Whether a Keyv 5 has set a namespace that needs no placeholder. */
  get isListedAsItIs(): boolean {
    return Boolean(this.namespace) && !this.namespace?.includes(':');
  }

  isPlaceholder(namespace: string): boolean {
    return namespace === PLACEHOLDER;
  }

  async *iterate<Value>(
    given: string | undefined,
    list: (namespace?: string) => Entries<Value>,
  ): Entries<Value> {
    // The read that begins an iteration says nothing about cutting.
    if (given === PLACEHOLDER) this.reads--;
    const namespace = given === PLACEHOLDER ? this.namespace : given;
    if (namespace !== this.namespace || this.isListedAsItIs) return yield* list(namespace);
    let cuts: boolean | undefined;
    this.iterations++;
    try {
      for await (const [key, value] of list(namespace)) {
        const { reads } = this;
        if (!cuts) yield [key, value];
        cuts ??= this.reads > reads;
        if (cuts) yield [`${PLACEHOLDER}:${key.slice(namespace ? namespace.length + 1 : 0)}`, value];
      }
    } finally {
      this.iterations--;
    }
  }
}
