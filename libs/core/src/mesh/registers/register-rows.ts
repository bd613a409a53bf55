/**
 * The registers as rows of a disk. All later releases must read this format, so it names its fields itself, and shares nothing with
 * the wire but the encoding of values.
 *
 *   table       key                    bytes
 *   voters      `head`                 JSON: format, directory, tokenLimit, isSpare, and with a state voters, position and lineage
 *   registers   name of the register   JSON: revision, ttlMs, and any of writer, time, movedTime, writtenAt; a line feed; the value
 */
import {
  directoryFrom,
  type Register,
  type StoredHead,
  type StoredRegister,
  type StoredRegisters,
} from '@nest-cluster/protocol';
import type { DiskBatch, DiskRow } from '../../backend/disk.js';
import type { Runtime } from '../../support/runtime.js';
import { drawIncarnation } from '../../node/incarnation-draws.js';

const FORMAT = 1;
const HEAD = 'head';

type Fields = Omit<Register, 'value'> & Pick<StoredRegister, 'writtenAt'>;

export function batchesOf({ head, registers }: StoredRegisters & { readonly head: StoredHead }): DiskBatch[] {
  return [
    { table: 'voters', rows: [[HEAD, headToBytes(head)]] },
    { table: 'registers', rows: registers.map((stored) => [stored.key, registerToBytes(stored)]) },
  ];
}

/** The disk has verified the rows. Throws for those of a later release. */
export function storedIn(voters: Iterable<DiskRow>, registers: Iterable<DiskRow>): StoredRegisters {
  return { head: headIn(voters), registers: Array.from(registers, registerFromRow) };
}

/** The id of the directory with these rows of the table `voters`. An empty one gets a new id, so it inherits no seat (R2). */
export function directoryIn(voters: Iterable<DiskRow>, runtime: Pick<Runtime, 'id'>): string {
  return headIn(voters)?.directory ?? directoryFrom(drawIncarnation(runtime));
}

/** See `StoredHead.voters`; 0 without a state. */
export function votersIn(voters: Iterable<DiskRow>): number {
  return headIn(voters)?.voters ?? 0;
}

function headIn(voters: Iterable<DiskRow>): StoredHead | undefined {
  const bytes = new Map(voters).get(HEAD);
  if (bytes === undefined) return undefined;
  const { format, ...head } = JSON.parse(Buffer.from(bytes).toString()) as StoredHead & { format: number };
  if (format === FORMAT) return head;
  throw new Error(
    `the registers on this disk have format ${format}, and this node reads format ${FORMAT}: update nest-cluster on this node`,
  );
}

function headToBytes({ directory, tokenLimit, isSpare, voters, position, lineage }: StoredHead): Uint8Array {
  return Buffer.from(
    JSON.stringify({
      format: FORMAT,
      directory,
      tokenLimit,
      isSpare,
      voters,
      position: position && { term: position.term, version: position.version },
      lineage: lineage && {
        id: lineage.id,
        founding: lineage.founding,
        generation: lineage.generation,
        earlier: lineage.earlier.map(({ id, until, isMerged }) => ({ id, until, isMerged })),
      },
    }),
  );
}

function registerToBytes({ register, writtenAt }: StoredRegister): Uint8Array | undefined {
  if (register === undefined) return undefined;
  const { revision, ttlMs, writer, time, movedTime, value } = register;
  const fields = JSON.stringify({ revision, ttlMs, writer, time, movedTime, writtenAt });
  return Buffer.concat([Buffer.from(`${fields}\n`), Buffer.from(value, 'latin1')]);
}

function registerFromRow([key, row]: DiskRow): StoredRegister {
  const bytes = Buffer.from(row.buffer, row.byteOffset, row.length);
  const end = bytes.indexOf('\n');
  const { writtenAt, ...fields } = JSON.parse(bytes.toString('utf8', 0, end)) as Fields;
  return { key, register: { value: bytes.toString('latin1', end + 1), ...fields }, writtenAt };
}
