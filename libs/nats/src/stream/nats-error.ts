/** A request that NATS has refused or not answered. */
export class NatsError extends Error {
  constructor(
    /** The number from JetStream, or one of `FAILURES`. The log shows each once. */
    readonly code: string,
    message: string,
  ) {
    super(message);
  }
}

/** Codes of failures that are not an answer of JetStream. */
export const FAILURES = {
  unconnected: 'unconnected',
  late: 'late',
  denied: 'denied',
  /** The stream was deleted or has no leader, or JetStream is disabled. */
  unanswered: 'unanswered',
  unusable: 'unusable',
} as const;

/** Codes of JetStream's answers. */
export const ANSWERS = {
  noMessage: '10037',
  noJetStreamForAccount: '10039',
  nameInUse: '10058',
  noStream: '10059',
  conflict: '10071',
  maxBytesRequired: '10113',
  /** Without the current sequence number. */
  conflictOnly: '10164',
} as const;

const REMEDIES: readonly (readonly [RegExp, string])[] = [
  [/maximum (bytes|messages) exceeded/, 'delete entries, or raise the limit of the stream'],
  [/max bytes/, 'set maxBytes (CLUSTER_NATS_MAX_BYTES) to a size that the account allows'],
  [
    /resource limits exceeded|insufficient .{0,40}resources/,
    'free storage, or raise the JetStream limits of the account or server',
  ],
  [/maximum (number of streams|consumers)/, 'raise this limit of the account'],
  [
    /replicas > 1|no suitable peers|tiered limit/,
    'set replicas (CLUSTER_NATS_REPLICAS) to what the servers and the account allow',
  ],
  [/permissions violation/i, 'grant the user the permissions in docs/deploy/engines.md'],
  [/authorization violation|authentication (expired|revoked)/i, 'check or renew the credentials'],
];

export function withRemedy(problem: string): string {
  const [, remedy] = REMEDIES.find(([pattern]) => pattern.test(problem)) ?? [];
  return remedy === undefined ? problem : `${problem}: ${remedy}`;
}

export function hasCode(error: unknown, ...codes: readonly string[]): boolean {
  return error instanceof NatsError && codes.includes(error.code);
}
