/** The history of runs of one cluster in Redis. */
import type { RunLog, RunPageQuery, RunRange, RunRow, ScheduleWrite } from '@nest-cluster/core';
import { RUN_ID_CHARS } from '@nest-cluster/core/engine';
import type { RedisAccess } from '../connection.js';
import { partsOf, textsIn } from '../store/responses.js';
import { APPEND, COUNT, MEMORY_SHARE_MAX, READ, REMOVE } from './scripts.js';
import { SURPLUS } from './surplus-script.js';

/** Redis does nothing else during a script, so each handles about this many members. */
const MEMBERS_MAX = 1_000;
const DIGITS = '0123456789abcdef';
const ALL = { from: '', before: 'f' };

type Bounds = readonly [min: string, max: string];

interface Member {
  readonly lane: string;
  readonly place: string;
  readonly name: string;
  /** Empty for the member of a lane. */
  readonly bytes: Uint8Array;
}

export class RedisRuns implements RunLog {
  readonly rowsMax = 100_000;
  private surplusMark = '0';

  constructor(
    private readonly connection: RedisAccess,
    readonly key: string,
  ) {}

  async append(runs: readonly RunRow[], signal: AbortSignal): Promise<void> {
    if (Number(await this.run(APPEND, [packRuns([{ runs }])], signal)) === 0)
      throw new Error(
        `Redis uses over ${MEMORY_SHARE_MAX * 100} % of its memory; raise maxmemory, or lower keepRunsMs`,
      );
  }

  async page(query: RunPageQuery, signal: AbortSignal): Promise<readonly Uint8Array[]> {
    const found = await (query.name === undefined
      ? this.readLanes(query, signal)
      : this.readName(query, signal));
    return found.map(({ bytes }) => bytes);
  }

  async count(ranges: readonly RunRange[], signal: AbortSignal): Promise<readonly number[]> {
    return textsIn(await this.run(COUNT, ranges.flatMap(boundsOfLane), signal)).map(Number);
  }

  async findExcess(
    ranges: readonly RunRange[],
    max: number,
    signal: AbortSignal,
  ): Promise<readonly (string | undefined)[]> {
    const counts = await this.count(ranges, signal);
    // An offset costs a step for each member, and a count does not.
    return Promise.all(
      ranges.map(async (range, at) => {
        const [first] = (counts[at] ?? 0) > max ? await this.read([boundsOfLane(range)], 1, signal, max) : [];
        return first && invertDigits(first.place);
      }),
    );
  }

  async findSurplus(
    groups: readonly (readonly string[])[],
    { full, calm, kept }: Readonly<Record<'full' | 'calm' | 'kept', number>>,
    signal: AbortSignal,
  ): Promise<ReadonlyMap<string, number>> {
    const args = [full, calm, kept, this.surplusMark, ...groups.map((lanes) => lanes.join(' '))];
    const [mark = '0', ...pairs] = textsIn(await this.run(SURPLUS, args.map(String), signal));
    this.surplusMark = mark;
    return new Map(pairs.flatMap((lane, at) => (at % 2 === 0 ? [[lane, Number(pairs[at + 1])]] : [])));
  }

  async prune(ranges: readonly RunRange[], signal: AbortSignal): Promise<number> {
    return this.remove(
      await this.read(ranges.map(boundsOfLane), Math.ceil(MEMBERS_MAX / ranges.length), signal),
      signal,
    );
  }

  async deleteName(name: string, lanes: readonly string[], signal: AbortSignal): Promise<number> {
    return this.remove(await this.readName({ ...ALL, name, lanes, limit: MEMBERS_MAX }, signal), signal);
  }

  private async readLanes(
    { lanes, from, before, limit }: RunPageQuery,
    signal: AbortSignal,
  ): Promise<Member[]> {
    const size = Math.ceil(MEMBERS_MAX / limit);
    let latest: Member[] = [];
    for (let at = 0; at < lanes.length; at += size) {
      const last = latest[limit - 1];
      const range = { from: last ? invertDigits(last.place) : from, before };
      const bounds = lanes.slice(at, at + size).map((lane) => boundsOfLane({ lane, ...range }));
      latest = [...latest, ...(await this.read(bounds, limit, signal))]
        .sort((one, other) => (one.place < other.place ? -1 : 1))
        .slice(0, limit);
    }
    return this.read(
      latest.map(({ name, place }) => [`[n${name} ${place}`, `(n${name} ${place}!`]),
      1,
      signal,
    );
  }

  private async readName(
    { name, lanes, limit, ...range }: RunPageQuery,
    signal: AbortSignal,
  ): Promise<Member[]> {
    const found: Member[] = [];
    for (let size = limit; ; size = MEMBERS_MAX) {
      const members = await this.read([boundsOf(`n${name}`, range)], size, signal);
      found.push(...members.filter(({ lane }) => lanes.includes(lane)));
      const last = members[size - 1];
      if (last === undefined || found.length >= limit) return found.slice(0, limit);
      range.before = invertDigits(last.place);
    }
  }

  private async read(
    bounds: readonly Bounds[],
    limit: number,
    signal: AbortSignal,
    offset = 0,
  ): Promise<Member[]> {
    return partsOf(await this.run(READ, [String(offset), String(limit), ...bounds.flat()], signal)).map(
      readMember,
    );
  }

  private async remove(members: readonly Member[], signal: AbortSignal): Promise<number> {
    const texts = members.map(({ lane, place, name }) => `l${lane} ${place} ${name}`);
    return texts.length === 0 ? 0 : Number(await this.run(REMOVE, texts, signal));
  }

  private run(script: string, args: readonly (string | Uint8Array)[], signal: AbortSignal): Promise<unknown> {
    return this.connection.run(script, [this.key], args, signal);
  }
}

/** A run is `<number of its write> <replaces> <name> <place> <lane> <length> <bytes>`. */
export function packRuns(writes: readonly Pick<ScheduleWrite, 'runs'>[]): Uint8Array {
  const parts: Uint8Array[] = [];
  for (const [at, { runs = [] }] of writes.entries())
    for (const { id, lane, name, bytes, replaces } of runs)
      parts.push(
        Buffer.from(`${at + 1} ${Number(replaces)} ${name} ${invertDigits(id)} ${lane} ${bytes.length} `),
        bytes,
      );
  return Buffer.concat(parts);
}

function readMember(member: Buffer): Member {
  const [head = '', kind, first = '', place = '', second = ''] =
    /^(.)(\S+) (\S+) (\S+) ?/.exec(member.toString('latin1')) ?? [];
  const [name, lane] = kind === 'n' ? [first, second] : [second, first];
  return { lane, place, name, bytes: member.subarray(head.length) };
}

function boundsOfLane(range: RunRange): Bounds {
  return boundsOf(`l${range.lane}`, range);
}

/** The exclamation mark follows the space that ends a place. */
function boundsOf(start: string, { from, before }: Omit<RunRange, 'lane'>): Bounds {
  return [`(${start} ${invertDigits(before)}!`, `(${start} ${invertDigits(from)}!`];
}

function invertDigits(id: string): string {
  let place = '';
  for (const digit of id.padEnd(RUN_ID_CHARS, '0')) place += DIGITS.charAt(15 - DIGITS.indexOf(digit));
  return place;
}
