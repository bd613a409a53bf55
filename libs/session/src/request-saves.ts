/** A request need not wait for `save()` before it saves again. Its saves run in their order, so that the last one counts. */
interface Save {
  readonly id: string;
  readonly isWhole: boolean;
  readonly result: Promise<boolean>;
}

export class RequestSaves {
  /** The last save of each session object, while it is under way or after it has failed. */
  private readonly unconfirmed = new WeakMap<object, Save>();

  /**
   * `isChanged`: the data differs from what the request has loaded, or saved with success. `isWhole`: the save must write the data, and
   * not only renew it. That also holds if the data is as it was loaded, but an earlier save may have stored something else.
   */
  async run(
    id: string,
    session: object,
    isChanged: boolean,
    save: (isWhole: boolean) => Promise<boolean>,
  ): Promise<boolean> {
    const last = this.unconfirmed.get(session);
    const earlier = last?.id === id ? last : undefined;
    const isWhole = isChanged || earlier?.isWhole === true;
    const start = (): Promise<boolean> => save(isWhole);
    const own = { id, isWhole, result: earlier ? earlier.result.then(start, start) : start() };
    this.unconfirmed.set(session, own);
    const isSaved = await own.result;
    if (this.unconfirmed.get(session) === own) this.unconfirmed.delete(session);
    return isSaved;
  }
}
