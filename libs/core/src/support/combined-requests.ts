/**
 * One request at a time for many callers. A caller never joins a request that was sent before its call, because that answer
 * could be older than a write that the caller knows of.
 */
export class CombinedRequests<Item, Answer> {
  private open: { readonly items: Set<Item>; readonly answer: Promise<Answer> } | undefined;
  private last: Promise<unknown> = Promise.resolve();
  private failure: { readonly error: unknown } | undefined;

  constructor(
    /** Must settle in time. If it rejects, only the newest of the waiting requests is sent, so an outage builds no queue. */
    private readonly send: (items: readonly Item[]) => Promise<Answer>,
    private readonly itemsMax = Infinity,
    /** Calls `send` when a connection is free. Callers can join the request until then. */
    private readonly inTurn = (send: () => Promise<Answer>): Promise<Answer> => send(),
  ) {}

  /** Resolves with the answer to a request that contains this item. */
  request(item: Item): Promise<Answer> {
    if (this.open === undefined || this.open.items.size >= this.itemsMax) {
      const items = new Set<Item>();
      const earlier = this.failure;
      const send = (): Promise<Answer> => {
        if (this.open?.items === items) this.open = undefined;
        else if (this.failure !== earlier) throw this.failure?.error;
        return this.send([...items]);
      };
      const answer = this.last.then(() => this.inTurn(send));
      this.open = { items, answer };
      this.last = answer.then(
        () => undefined,
        (error: unknown) => (this.failure = { error }),
      );
    }
    this.open.items.add(item);
    return this.open.answer;
  }
}
