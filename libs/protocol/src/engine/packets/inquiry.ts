/**
 * A packet to all nodes cannot name those for which it has messages. A node that lacks such parts therefore asks their sender, which
 * repeats the question with its answer (B1).
 */
export interface Inquiry {
  /** The missing parts are those after this count of the parts for all, up to and including `last`. */
  readonly after: number;
  readonly last: number;
  /** Whether any of them had a message for the node that asks. Undefined in the question. */
  readonly hadMessages?: boolean | undefined;
}

export function encodeInquiry({ after, last, hadMessages }: Inquiry): string {
  return [after, last, ...(hadMessages === undefined ? [] : [Number(hadMessages)])].join('.');
}

/** Undefined for any other text. */
export function decodeInquiry(body: string): Inquiry | undefined {
  const [, after, last, answer] = /^(\d+)\.(\d+)(?:\.([01]))?$/.exec(body) ?? [];
  if (after === undefined) return undefined;
  return {
    after: Number(after),
    last: Number(last),
    hadMessages: answer === undefined ? undefined : answer === '1',
  };
}
