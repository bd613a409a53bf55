/** Pages of locks, groups and their members. The pages of a long list come from one sorted copy, so all of them take linear time. */
import { inSlices, type Cancel, type Runtime } from '@nest-cluster/core/internal';
import { SortedKeys } from './sorted-keys.js';
import type { KeyPage } from '../openapi/response-types.js';

/** A shorter list is read again for each page. */
const LONG = 2_000;
/** Maximum age of the copy, in milliseconds. A first page always makes a new one. */
const AGE_MS = 10_000;

interface Copy<Item> {
  readonly list: string;
  readonly known: ReadonlyMap<string, Item>;
  readonly sorted: SortedKeys;
}

export class ListPages<Item> {
  private copy: Copy<Item> | undefined;
  private cancel: Cancel | undefined;

  constructor(
    private readonly runtime: Runtime,
    /** The items of the list with this name. */
    private readonly read: (list: string) => Iterable<Item> | Promise<Iterable<Item>>,
    private readonly keyOf: (item: Item) => string,
  ) {}

  async page(
    prefix: string,
    limit: number,
    after: string | undefined,
    list = '',
  ): Promise<KeyPage & Pick<Copy<Item>, 'known'>> {
    const { known, sorted } =
      after !== undefined && this.copy?.list === list ? this.copy : await this.copyOf(list);
    return { ...sorted.page(prefix, limit, after), known };
  }

  private async copyOf(list: string): Promise<Copy<Item>> {
    const copy = { list, known: new Map<string, Item>(), sorted: new SortedKeys() };
    await inSlices(await this.read(list), this.runtime, (item) => {
      copy.known.set(this.keyOf(item), item);
      copy.sorted.add(this.keyOf(item));
    });
    this.cancel?.();
    this.copy = copy.known.size < LONG ? undefined : copy;
    this.cancel = this.copy && this.runtime.background(AGE_MS, () => (this.copy = undefined));
    return copy;
  }
}
