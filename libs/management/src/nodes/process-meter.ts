/** Version, memory and processor time of this process. */
import type { NodeReport } from '../openapi/response-types.js';

/** That of the packages. A bundle has no `package.json` to read it from. */
const VERSION = '0.10.0';
/** Shortest time over which the use of the processor is averaged, in seconds. */
const WINDOW_SECONDS = 1;

export class ProcessMeter {
  private last = { uptime: 0, cpuSeconds: 0, cpuPercent: 0 };

  read(): NonNullable<NodeReport['process']> {
    const uptime = process.uptime();
    if (uptime - this.last.uptime >= WINDOW_SECONDS) {
      const { user, system } = process.cpuUsage();
      const cpuSeconds = (user + system) / 1e6;
      const cpuPercent = Math.round(
        (100 * (cpuSeconds - this.last.cpuSeconds)) / (uptime - this.last.uptime),
      );
      this.last = { uptime, cpuSeconds, cpuPercent };
    }
    return {
      version: VERSION,
      nodeVersion: process.versions.node,
      memoryBytes: process.memoryUsage.rss(),
      cpuPercent: this.last.cpuPercent,
    };
  }
}
