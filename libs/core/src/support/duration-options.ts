/** Types for durations that an application passes. The interfaces of options keep their numbers, because programs calculate with them. */

/** Milliseconds, or a text such as `30s`, `1h30m`, `7d`, `2w` or `PT15M`. */
export type Duration = number | string;

/** These options, in which each duration may also be a text such as `30s`. */
export type WithDurations<Options> = {
  [Name in keyof Options]: Name extends `${string}Ms` | `${string}Seconds` | 'ttl'
    ? Options[Name] | string
    : Name extends 'wait' | 'waitForQuorum'
      ? Options[Name] | `${number}${string}` | `P${string}`
      : Name extends 'leadership' | 'membership' | 'store' | 'options'
        ? Options[Name] | WithDurations<Options[Name]>
        : Options[Name];
};
