/**
 * Protection of links: secrets (W1, W3), certificates, a key of this user, or none (W2). Secrets and
 * certificates come from options, variables, or files named by variables.
 */
import { ClusterError } from '@nest-cluster/protocol';
import { stretch } from '../support/secret.js';
import type { OptionReader } from './option-reader.js';
import { readCertificates } from './read-certificates.js';
import { decodeSetting, readSettingFile } from './setting-file.js';
import { userKey } from './user-key.js';
import { SECRET_BYTES_MIN, secretsIn, type Ambiguity } from './secret-list.js';
import type { LinkSecurity } from '../backend/transport.js';

const SECRETS_MAX = 8;

/** Who may join the cluster (W2). */
export type Admission =
  | { readonly type: 'secret'; readonly isShort: boolean }
  | { readonly type: 'certificates' }
  /** Processes of this user on this machine. */
  | { readonly type: 'user' }
  /** Processes on this machine, because the user's key could not be stored. */
  | { readonly type: 'host'; readonly problem: string }
  /** `insecure`: everyone who can reach the ports. */
  | { readonly type: 'anybody' };

/** Protection for the links. Only derived keys leave this module, never a secret. */
export function protectLinks(
  given: LinkSecurity,
  cluster: string,
  insecure: boolean,
): { readonly security: LinkSecurity; readonly admission: Admission } {
  if (given.kind === 'certificates') return { security: given, admission: { type: 'certificates' } };
  if (given.kind === 'psk') {
    const isShort = given.secrets.some((secret) => Buffer.byteLength(secret) < SECRET_BYTES_MIN);
    const secrets = given.secrets.map((secret) => stretch(secret, cluster));
    return { security: { kind: 'psk', secrets }, admission: { type: 'secret', isShort } };
  }
  if (insecure) return { security: given, admission: { type: 'anybody' } };
  const found = userKey();
  if ('key' in found) return { security: { kind: 'psk', secrets: [found.key] }, admission: { type: 'user' } };
  if (found.isTaken)
    throw new ClusterError(
      'CLUSTER_OPTIONS_INVALID',
      `there is no secret, and no place for a key of this user: ${found.problem}. Set \`secret\` (CLUSTER_SECRET), or delete that folder`,
    );
  return { security: given, admission: { type: 'host', problem: found.problem } };
}

export function readSecurity(reader: OptionReader): LinkSecurity {
  const secrets = readSecrets(reader);
  const certificates = readCertificates(reader);
  if (certificates === undefined) return secrets.length > 0 ? { kind: 'psk', secrets } : { kind: 'plain' };
  if (secrets.length > 0)
    reader.problem(
      { ...reader.at('certificates'), given: undefined },
      'left out if there is a secret: use one or the other',
    );
  return { kind: 'certificates', ...certificates };
}

function readSecrets(reader: OptionReader): readonly string[] {
  const setting = reader.at('secret', 'CLUSTER_SECRET');
  const inFile = { ...setting, variable: 'CLUSTER_SECRET_FILE' };
  const inVariable = reader.raw('CLUSTER_SECRET') || undefined;
  if (inVariable?.trim() && reader.variable(inFile.variable))
    reader.problem(setting, 'in either CLUSTER_SECRET or CLUSTER_SECRET_FILE, not both');
  reader.overrides(setting, () => String(setting.given).trim() === inVariable?.trim());
  reader.overrides(inFile, () => false);
  const given = setting.given ?? inVariable;
  const bytes = given === undefined ? readSettingFile(reader, inFile) : undefined;
  const text = bytes && decodeSetting(reader, inFile, bytes);
  if (given === undefined && text === undefined) return [];
  const secrets = text === undefined ? listOf(given) : secretsIn(text, true);
  if ('rule' in secrets) {
    reader.problem(bytes === undefined ? setting : inFile, secrets.rule);
    return [];
  }
  // A blank secret is a mistake, not a decision against one.
  if (secrets.length === 0 || secrets.length > SECRETS_MAX)
    reader.problem(
      bytes === undefined ? setting : inFile,
      `a text that is not blank and not only a comment, or up to ${SECRETS_MAX} of them. An item of an array in code must contain no comma or line break: pass the text '["one,secret"]' instead`,
    );
  return secrets;
}

/** An item with a comma is refused: it may be a list from a variable. */
function listOf(given: unknown): readonly string[] | Ambiguity {
  if (typeof given === 'string') return secretsIn(given);
  const items: readonly unknown[] = Array.isArray(given) ? given : [];
  return items.every((item): item is string => typeof item === 'string' && !/[,\n]/.test(item.trim()))
    ? items.map((item) => item.trim()).filter((item) => item !== '')
    : [];
}
