/** Validates the result of a strategy (D3): a list of contact points, normalized and limited in number. */
import type { Address } from '@nest-cluster/protocol';
import { contactPoint, parseContactPoint } from '../../support/contact-point.js';

/** Maximum contact points from one answer. Membership needs only one live node. */
export const CONTACTS_MAX = 1_000;
/** Maximum entries to parse. A list of a million must not block the application. */
const ENTRIES_MAX = 10_000;

export interface FoundContacts {
  readonly contacts: readonly Address[];
  /** What was dropped and why; undefined when everything was valid. */
  readonly problem: string | undefined;
}

export function readContacts(answer: unknown): FoundContacts {
  if (!Array.isArray(answer))
    return { contacts: [], problem: `it returned ${describe(answer)} instead of a list` };
  const contacts = new Set<Address>();
  let unread = 0;
  let example: unknown;
  let over = Math.max(0, answer.length - ENTRIES_MAX);
  for (const item of answer.slice(0, ENTRIES_MAX) as readonly unknown[]) {
    const parsed = typeof item === 'string' && item.length <= 300 ? parseContactPoint(item) : undefined;
    if (parsed === undefined) {
      if (unread++ === 0) example = item;
    } else if (contacts.size < CONTACTS_MAX) {
      contacts.add(asAddress(contactPoint(parsed.host, parsed.port)));
    } else {
      over++;
    }
  }
  const problems = [
    unread === 0 ? undefined : `${unread} entries are not host:port, such as ${describe(example)}`,
    over === 0 ? undefined : `${over} entries beyond the first ${CONTACTS_MAX} were ignored`,
  ].filter((problem) => problem !== undefined);
  return { contacts: [...contacts], problem: problems.length === 0 ? undefined : problems.join('; ') };
}

/** `contactPoint` has just formatted it, so it is a valid address. */
function asAddress(text: string): Address {
  return text as Address;
}

function describe(value: unknown): string {
  if (typeof value !== 'string') return value === null ? 'null' : typeof value;
  return JSON.stringify(value.length > 60 ? `${value.slice(0, 60)}…` : value);
}
