/**
 * Draws programs that use the timers of Nest. Ticks fall on multiples of four seconds, the steps and other timers on the whole seconds
 * between them, and the ends of runs on half seconds. So a few milliseconds never decide what one process does.
 */
import { seededRandom } from '@nest-cluster/protocol';

/** The processes start ten seconds earlier, and no tick is due before this time. */
export const ZERO = Date.parse('2030-06-01T02:00:00Z');
export const TICK_MS = 4_000;

const COMMON_STEPS = [
  'call',
  'call',
  'delete',
  'addInterval',
  'addTimeout',
  'addOnOne',
  'write',
  'publish',
  'stepDown',
] as const;
const CRON_STEPS = [
  'stop',
  'stop',
  'start',
  'start',
  'setTime',
  'setDate',
  'fire',
  'fire',
  'addCallback',
  'replace',
  'fireAdded',
  'addAgain',
  'peek',
] as const;

export type StepName = (typeof COMMON_STEPS | typeof CRON_STEPS)[number];

export interface Step {
  /** In milliseconds after `ZERO`. */
  readonly at: number;
  readonly name: StepName;
  /** The replica, if only one makes the step. */
  readonly node: number;
}

export interface Program {
  readonly seed: number;
  readonly kind: 'cron' | 'interval' | 'timeout';
  /** The expression, or the milliseconds. */
  readonly when: string | number;
  readonly options: Readonly<Record<string, unknown>>;
  readonly runMs: number;
  readonly throws: boolean;
  /** What its bootstrap hook does. */
  readonly hook: readonly ('call' | 'fire' | 'stop' | 'start')[];
  /** A timer that is not leader-only, and calls the method. */
  readonly caller: Program['kind'] | undefined;
  readonly steps: readonly Step[];
  readonly closeAt: number;
}

export function drawProgram(seed: number): Program {
  const random = seededRandom(seed);
  const pick = <const Value>(...all: Value[]): Value => all[Math.floor(random() * all.length)] as Value;
  const may = (share: number): boolean => random() < share;
  const kind = may(0.75) ? 'cron' : pick('interval', 'timeout');
  const [zone, hour] = pick(
    [{ timeZone: 'UTC' }, 2],
    [{ timeZone: 'Europe/Berlin' }, 4],
    [{ utcOffset: -60 }, 1],
  );
  const options = {
    ...zone,
    ...(may(0.5) && { waitForCompletion: true }),
    ...(may(0.12) && { disabled: true }),
    ...(may(0.2) && { threshold: pick(100, 500, 5_000) }),
    ...(may(0.15) && { initialDelay: pick(13_000, 25_000) }),
    ...(may(0.1) && { unrefTimeout: true }),
  };
  const when = {
    cron: `*/${pick(4, 4, 12)} * ${hour} * * *`,
    // Both count from the start. The longer interval has a record.
    interval: pick(14_000, 14_000, 62_000),
    timeout: pick(1, 22_000),
  }[kind];
  const ticks = when === 62_000 ? 14 : 6;
  const times = Array.from(
    { length: pick(0, 1, 2, 3, 4, 5) },
    () => TICK_MS * Math.floor(random() * ticks) + 1_000,
  );
  const names: StepName[] = kind === 'cron' ? [...COMMON_STEPS, ...CRON_STEPS] : [...COMMON_STEPS];
  const drawHook = (): Program['hook'][number] =>
    kind === 'cron' ? pick('call', 'fire', 'stop', 'start') : 'call';
  return {
    seed,
    kind,
    when,
    options: kind === 'cron' ? options : {},
    runMs: pick(0, 500, 1_500, 5_500, 14_500),
    throws: may(0.25),
    hook: Array.from({ length: pick(0, 0, 0, 1, 1, 2) }, drawHook),
    caller: may(0.2) ? pick('cron', 'interval', 'timeout') : undefined,
    steps: [...new Set(times)]
      .sort((a, b) => a - b)
      .map((at) => ({ at, name: pick(...names), node: pick(0, 1, 2) }))
      // Nest itself crashes if the date has passed when `initialDelay` starts the job.
      .filter(({ at, name }) => !(name === 'setDate' && options.initialDelay && at < 2 * TICK_MS)),
    closeAt: TICK_MS * (ticks + 1) + pick(750, 2_750),
  };
}
