/** One round of the busy day at each latency. `test/long/alone/busy-day.spec.ts` runs it for longer, and also on Redis and the mesh. */
import { checkBusyDay } from '../../support/busy-day/checks.js';
import { ENGINES } from '../../system/engines/engines.js';

for (const engine of ENGINES.filter(({ name }) => name === 'PostgreSQL'))
  engine.describe('a short busy day on PostgreSQL', () => checkBusyDay(15, engine));
