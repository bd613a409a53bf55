/**
 * Processor time of `work` in milliseconds. Tests limit this instead of the elapsed time, which grows with the
 * load of other processes.
 */
export function cpuMsOf(work: () => void): number {
  const before = process.cpuUsage();
  work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1_000;
}

/** The limit in `npm run test:long`, which has the machine to itself. Other runs have none. */
export function timeBound(limit: number): number {
  return process.env['TIME_BOUNDS'] === undefined ? Infinity : limit;
}
