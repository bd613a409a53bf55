/**
 * When each timer or listener of this node has last fired. One that removes itself is gone on the leader before the calls of the followers
 * arrive, and only this time tells those from the calls of a later one with that name (L14).
 */
const NAMES_MAX = 1_000;

export class LastFirings {
  private readonly times = new Map<string, number>();

  note(name: string, at: number): void {
    const { times } = this;
    const last = Math.max(at, times.get(name) ?? at);
    times.delete(name);
    times.set(name, last);
    if (times.size > NAMES_MAX) times.delete(times.keys().next().value ?? '');
  }

  hasFiredSince(name: string, since: number): boolean {
    return (this.times.get(name) ?? -Infinity) >= since;
  }
}
