/**
 * Codec for messages of the control plane: a type byte, then the fields in a fixed order. Every value is
 * checked while it is read (W5), so decoded messages always match their type.
 *
 * The order of types below is the wire format of version 1. New types go to the end, under a new version.
 */
import type { Ballot, Incarnation, Message, VoterConfiguration, VoterRecord } from '@nest-cluster/protocol';
import type { ByteReader } from '../../codecs/byte-reader.js';
import type { ByteWriter } from '../../codecs/byte-writer.js';
import {
  readClaims,
  readIncarnation,
  readNode,
  writeClaims,
  writeIncarnation,
  writeNode,
} from '../../codecs/node-codec.js';
import { INCARNATION_BYTES } from '../../codecs/limits.js';
import { readNames, readVoterList, writeNames, writeVoterList } from './voter-codec.js';

type Type = Message['type'];

export const TYPES: readonly Type[] = [
  'probe',
  'ack',
  'indirectProbe',
  'indirectAck',
  'gossip',
  'pushPull',
  'nameTaken',
  'abstention',
  'prepare',
  'promise',
  'accept',
  'accepted',
  'reject',
  'release',
  'leading',
  'resigned',
  'voters',
  'ended',
];

/** Maximum incarnations in one list of a configuration (W5). */
const LISTED_MAX = 64;

const OUTCOMES = ['reached', 'refused', 'silent'] as const;

export function writeMessage(writer: ByteWriter, message: Message): void {
  writer.byte(TYPES.indexOf(message.type));
  switch (message.type) {
    case 'probe':
      writer.uint(message.seq);
      writer.uint(message.digest);
      return writeClaims(writer, message.claims);
    case 'ack':
      writer.uint(message.seq);
      writer.uint(message.digest);
      writer.ms(message.lagMs);
      return writeClaims(writer, message.claims);
    case 'indirectProbe':
      writer.uint(message.seq);
      writeNode(writer, message.target);
      return writeClaims(writer, message.claims);
    case 'indirectAck':
      writer.uint(message.seq);
      writeIncarnation(writer, message.target);
      writer.byte(OUTCOMES.indexOf(message.outcome));
      return writeClaims(writer, message.claims);
    case 'gossip':
      return writeClaims(writer, message.claims);
    case 'pushPull':
      writer.flag(message.reply);
      return writeClaims(writer, message.claims);
    case 'nameTaken':
      return writeNode(writer, message.holder);
    case 'abstention':
      writer.ms(message.leftMs);
      writer.uint(message.contacts.nodes);
      writer.uint(message.contacts.digest);
      return writer.uint(message.tokenMax);
    case 'prepare':
      writeBallot(writer, message.ballot);
      writeConfiguration(writer, message.configuration);
      return writeRecord(writer, message.record);
    case 'release':
      return writeBallot(writer, message.ballot);
    case 'promise':
      writeBallot(writer, message.ballot);
      return writer.uint(message.tokenMax);
    case 'accept':
      writeBallot(writer, message.ballot);
      writer.uint(message.round);
      writer.uint(message.token);
      writer.ms(message.leaseMs);
      writer.flag(message.leading);
      writeConfiguration(writer, message.configuration);
      return writeRecord(writer, message.record);
    case 'accepted':
      writeBallot(writer, message.ballot);
      return writer.uint(message.round);
    case 'reject':
      writeBallot(writer, message.ballot);
      writer.uint(message.round);
      writer.uint(message.promised);
      writer.uint(message.tokenMax);
      writer.ms(message.blockedMs);
      return writeConfiguration(writer, message.configuration);
    case 'leading':
      writer.uint(message.token);
      return writer.ms(message.leaseMs);
    case 'resigned':
      return writer.uint(message.token);
    case 'voters':
      return writeRecord(writer, message.record);
    case 'ended':
      return writeNames(writer, message.names);
  }
}

/**
 * Undefined when the type is unknown. Otherwise check the reader: it has failed if the message is invalid.
 */
export function readMessage(reader: ByteReader): Message | undefined {
  const type = TYPES[reader.byte()];
  switch (type) {
    case 'probe':
      return { type, seq: reader.uint(), digest: reader.uint(), claims: readClaims(reader) };
    case 'ack':
      return {
        type,
        seq: reader.uint(),
        digest: reader.uint(),
        lagMs: reader.ms(),
        claims: readClaims(reader),
      };
    case 'indirectProbe':
      return { type, seq: reader.uint(), target: readNode(reader), claims: readClaims(reader) };
    case 'indirectAck':
      return {
        type,
        seq: reader.uint(),
        target: readIncarnation(reader),
        outcome: readOutcome(reader),
        claims: readClaims(reader),
      };
    case 'gossip':
      return { type, claims: readClaims(reader) };
    case 'pushPull':
      return { type, reply: reader.flag(), claims: readClaims(reader) };
    case 'nameTaken':
      return { type, holder: readNode(reader) };
    case 'abstention':
      return {
        type,
        leftMs: reader.ms(),
        contacts: { nodes: reader.uint(), digest: reader.uint() },
        tokenMax: reader.uint(),
      };
    case 'prepare':
      return { type, ballot: readBallot(reader), ...readConfiguration(reader), ...readRecord(reader) };
    case 'release':
      return { type, ballot: readBallot(reader) };
    case 'promise':
      return { type, ballot: readBallot(reader), tokenMax: reader.uint() };
    case 'accept':
      return {
        type,
        ballot: readBallot(reader),
        round: reader.uint(),
        token: reader.uint(),
        leaseMs: reader.ms(),
        leading: reader.flag(),
        ...readConfiguration(reader),
        ...readRecord(reader),
      };
    case 'accepted':
      return { type, ballot: readBallot(reader), round: reader.uint() };
    case 'reject':
      return {
        type,
        ballot: readBallot(reader),
        round: reader.uint(),
        promised: reader.uint(),
        tokenMax: reader.uint(),
        blockedMs: reader.ms(),
        ...readConfiguration(reader),
      };
    case 'leading':
      return { type, token: reader.uint(), leaseMs: reader.ms() };
    case 'resigned':
      return { type, token: reader.uint() };
    case 'voters': {
      const { record } = readRecord(reader);
      return record && { type, record };
    }
    case 'ended':
      return { type, names: readNames(reader) };
    case undefined:
      return undefined;
  }
}

function writeBallot(writer: ByteWriter, ballot: Ballot): void {
  writer.uint(ballot.counter);
  writeIncarnation(writer, ballot.proposer);
}

function readBallot(reader: ByteReader): Ballot {
  return { counter: reader.uint(), proposer: readIncarnation(reader) };
}

function writeConfiguration(writer: ByteWriter, configuration: VoterConfiguration | undefined): void {
  writer.flag(configuration !== undefined);
  if (!configuration) return;
  writer.uint(configuration.token);
  writer.uint(configuration.step);
  writer.uint(configuration.nodes);
  writeIncarnations(writer, configuration.removed);
  writeIncarnations(writer, configuration.absent);
  writer.flag(configuration.unanimous);
}

function readConfiguration(reader: ByteReader): { configuration?: VoterConfiguration } {
  if (!reader.flag()) return {};
  const [token, step, nodes] = [reader.uint(), reader.uint(), reader.uint()];
  const [removed, absent] = [readIncarnations(reader), readIncarnations(reader)];
  return { configuration: { token, step, nodes, removed, absent, unanimous: reader.flag() } };
}

function writeRecord(writer: ByteWriter, record: VoterRecord | undefined): void {
  writer.flag(record !== undefined);
  if (!record) return;
  writer.uint(record.founding);
  writer.uint(record.generation);
  writeIncarnation(writer, record.founder);
  writeBallot(writer, record.ballot);
  writer.uint(record.step);
  writer.flag(record.isFirst);
  writeVoterList(writer, record.list);
}

function readRecord(reader: ByteReader): { record?: VoterRecord } {
  if (!reader.flag()) return {};
  return {
    record: {
      founding: reader.uint(),
      generation: reader.uint(),
      founder: readIncarnation(reader),
      ballot: readBallot(reader),
      step: reader.uint(),
      isFirst: reader.flag(),
      list: readVoterList(reader),
    },
  };
}

function writeIncarnations(writer: ByteWriter, incarnations: readonly Incarnation[]): void {
  writer.uint(incarnations.length);
  for (const incarnation of incarnations) writeIncarnation(writer, incarnation);
}

function readIncarnations(reader: ByteReader): Incarnation[] {
  return reader.list(LISTED_MAX, INCARNATION_BYTES, () => readIncarnation(reader));
}

function readOutcome(reader: ByteReader): (typeof OUTCOMES)[number] {
  const outcome = OUTCOMES[reader.byte()];
  if (!outcome) reader.fail();
  return outcome ?? 'silent';
}
