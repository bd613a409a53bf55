/** Codec for the list of voters, which both planes send since version 6. */
import type { NodeName, VoterList } from '@nest-cluster/protocol';
import { INCARNATION_BYTES, NAME_BYTES_MAX } from '../limits.js';
import type { ByteReader } from './byte-reader.js';
import type { ByteWriter } from './byte-writer.js';
import { readIncarnation, writeIncarnation } from './node-codec.js';
import { MS_MAX } from './register-format.js';

/** As many as a cluster can have members (W5). */
const SEATS_MAX = 4_096;

export function writeVoterList(writer: ByteWriter, { version, author, lockMs, voters }: VoterList): void {
  writer.uint(version);
  writer.flag(author !== null);
  if (author !== null) writeIncarnation(writer, author);
  writer.uint(lockMs);
  writer.uint(voters.length);
  for (const { name, incarnation } of voters) {
    writer.text(name, NAME_BYTES_MAX);
    writeIncarnation(writer, incarnation);
  }
}

export function readVoterList(reader: ByteReader): VoterList {
  return {
    version: reader.uint(),
    author: reader.flag() ? readIncarnation(reader) : null,
    lockMs: reader.uint(MS_MAX),
    voters: reader.list(SEATS_MAX, INCARNATION_BYTES, () => ({
      name: readName(reader),
      incarnation: readIncarnation(reader),
    })),
  };
}

export function writeNames(writer: ByteWriter, names: readonly NodeName[]): void {
  writer.uint(names.length);
  for (const name of names) writer.text(name, NAME_BYTES_MAX);
}

export function readNames(reader: ByteReader): NodeName[] {
  return reader.list(SEATS_MAX, 1, () => readName(reader));
}

function readName(reader: ByteReader): NodeName {
  return reader.text(NAME_BYTES_MAX) as NodeName;
}
