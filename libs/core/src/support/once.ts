/** Lets a warning come once, or once for each of its subjects. The caller builds the text only when it is due. */
export class Once<Subject = void> {
  private readonly past = new Set<Subject>();

  /** @param subjectsMax further subjects never get their turn, which bounds both the log and the memory */
  constructor(private readonly subjectsMax = Infinity) {}

  /** True only at the first call for this subject, and at the first one after `reset()`. */
  isFirst(subject: Subject): boolean {
    const { size } = this.past;
    return size < this.subjectsMax && size < this.past.add(subject).size;
  }

  /** Whether the warning has come. */
  hasCome(subject: Subject): boolean {
    return this.past.has(subject);
  }

  /** The cause has ended, so the warning may come again. Returns whether it had come. */
  reset(subject: Subject): boolean {
    return this.past.delete(subject);
  }
}
