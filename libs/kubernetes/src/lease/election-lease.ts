/** Names of the Leases for elections by name. */
import { createHash } from 'node:crypto';
import { isObjectName } from '../api/names.js';

/** What an election may be called to be part of the name of its Lease. */
const LABEL = /^[a-z0-9]([a-z0-9-]*[a-z0-9])?$/;
/** Leaves room for a dot and the digest. */
const PREFIX_MAX = 200;

/** `<lease>.<election>`, or a digest instead of an election that Kubernetes does not allow in a name. */
export function leaseOf(lease: string, election: string): string {
  const name = `${lease}.${election}`;
  if (LABEL.test(election) && isObjectName(name)) return name;
  const digest = createHash('sha256').update(`${lease}/${election}`).digest('hex').slice(0, 32);
  return `${lease.slice(0, PREFIX_MAX).replace(/(?<![.-])[.-]+$/, '')}.${digest}`;
}
