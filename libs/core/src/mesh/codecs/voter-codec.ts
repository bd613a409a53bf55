/** Codec for the list of voters, which both planes send since version 6. */
import type { NodeName, Seat, VoterList } from '@nest-cluster/protocol';
import { INCARNATION_BYTES, NAME_BYTES_MAX } from '../../codecs/limits.js';
import type { ByteReader } from '../../codecs/byte-reader.js';
import type { ByteWriter } from '../../codecs/byte-writer.js';
import { readIncarnation, writeIncarnation } from '../../codecs/node-codec.js';
import { MS_MAX } from './register-format.js';

/** As many as a cluster can have members (W5). */
const SEATS_MAX = 4_096;

/** Where a list comes from. */
const [RECOVERED, WRITTEN, REPLACED] = [0, 1, 2];

export function writeVoterList(writer: ByteWriter, list: VoterList): void {
  const { version, author, former, lockMs, voters } = list;
  writer.uint(version);
  writer.uint(author !== null ? WRITTEN : former ? REPLACED : RECOVERED);
  if (author !== null) writeIncarnation(writer, author);
  else if (former) writeSeats(writer, former);
  writer.uint(lockMs);
  writeSeats(writer, voters);
}

export function readVoterList(reader: ByteReader): VoterList {
  const version = reader.uint();
  const origin = reader.uint(REPLACED);
  return {
    version,
    author: origin === WRITTEN ? readIncarnation(reader) : null,
    ...(origin === REPLACED && { former: readSeats(reader) }),
    lockMs: reader.uint(MS_MAX),
    voters: readSeats(reader),
  };
}

export function writeSeats(writer: ByteWriter, seats: readonly Seat[]): void {
  writer.uint(seats.length);
  for (const { name, incarnation } of seats) {
    writer.text(name, NAME_BYTES_MAX);
    writeIncarnation(writer, incarnation);
  }
}

export function readSeats(reader: ByteReader): Seat[] {
  return reader.list(SEATS_MAX, INCARNATION_BYTES, () => ({
    name: readName(reader),
    incarnation: readIncarnation(reader),
  }));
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
