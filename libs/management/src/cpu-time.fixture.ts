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
