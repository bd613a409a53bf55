/** Types for durations and times that an application passes. The interfaces of options keep their numbers, because programs calculate with them. */

/** A `Temporal.Duration` without months and years. It is named by its tag, so that an application compiles without the typings of Temporal. */
export interface TemporalDuration {
  readonly [Symbol.toStringTag]: 'Temporal.Duration';
}

/** A `Temporal.Instant` or a `Temporal.ZonedDateTime`, named like `TemporalDuration`. */
export interface TemporalTime {
  readonly [Symbol.toStringTag]: 'Temporal.Instant' | 'Temporal.ZonedDateTime';
  /** Milliseconds since 1970. */
  readonly epochMilliseconds: number;
}

/** Milliseconds, a `Temporal.Duration`, or a text such as `30s`, `1h30m`, `7d`, `2w` or `PT15M`. */
export type Duration = number | string | TemporalDuration;

/** A `Date`, a `Temporal.Instant` or `ZonedDateTime`, milliseconds since 1970, or an ISO text with an offset. */
export type PointInTime = Date | TemporalTime | number | string;

/** These options, in which each duration may also be a `Temporal.Duration` or a text such as `30s`. */
export type WithDurations<Options> = {
  [Name in keyof Options]: Name extends `${string}Ms` | `${string}Seconds` | 'ttl'
    ? Options[Name] | string | TemporalDuration
    : Name extends 'wait' | 'waitForQuorum'
      ? Options[Name] | `${number}${string}` | `P${string}` | TemporalDuration
      : Name extends 'leadership' | 'membership' | 'store' | 'options'
        ? Options[Name] | WithDurations<Options[Name]>
        : Options[Name];
};
