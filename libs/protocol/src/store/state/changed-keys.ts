/** The keys that wait for the next transaction of a disk. */

/** Size of a transaction that does not block the node for long. */
const BYTES_MAX = 8 * 1024 * 1024;

export class ChangedKeys {
  private readonly keys = new Set<string>();
  /** Of all values that were written, including replaced ones. */
  bytes = 0;

  constructor(readonly keysMax: number) {}

  get size(): number {
    return this.keys.size;
  }

  /** Changes that can wait should go into a later transaction. */
  get isFull(): boolean {
    return this.keys.size >= this.keysMax || this.bytes >= BYTES_MAX;
  }

  add(key: string, bytes: number): void {
    this.keys.add(key);
    this.bytes += bytes;
  }

  take(): string[] {
    if (this.keys.size === 0) return [];
    const keys = [...this.keys];
    this.keys.clear();
    this.bytes = 0;
    return keys;
  }
}
