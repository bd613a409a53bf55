export interface SpecRun {
  readonly name: string;
  readonly project: string;
  readonly path: string;
  readonly only?: string;
}

export const LONG: string;
export const SHARD_SECONDS_MAX: number;
export function tierOf(path: string): string | undefined;
export function readSeconds(): Record<string, number>;
export function listRuns(tier: string, paths: readonly string[]): SpecRun[];
export function packShards(runs: readonly SpecRun[], count: number): { seconds: number; runs: SpecRun[] }[];
export function listSpecs(): string[];
