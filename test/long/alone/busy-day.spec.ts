/**
 * All features at once, with more demand than the cluster can serve. `BUSY_DAY_SECONDS` sets the duration of each day, and
 * `BUSY_DAY_LATENCIES_MS` the latencies of its rounds.
 */
import { ENGINES } from '../../system/engines/engines.js';
import { checkBusyDay } from '../../support/busy-day/checks.js';

const seconds = Number(process.env['BUSY_DAY_SECONDS'] ?? 120);

// The load uses two cores up, and a node that gets too little of them loses its lease.
for (const engine of ENGINES.filter(({ name }) => name === 'PostgreSQL' || name === 'Redis'))
  engine.describe(`a busy day on ${engine.name}`, () => checkBusyDay(seconds, engine));

describe('a busy day on the mesh', () => {
  checkBusyDay(seconds);
});
