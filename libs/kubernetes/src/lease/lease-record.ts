/**
 * Reads and writes the Lease object for the election. The holder is an incarnation and not a pod, because a
 * restarted pod with the same name is a different holder (L4). The fencing token is a separate annotation.
 * `leaseTransitions` is not sufficient: it does not change when a pod finds its own name as holder, and
 * restarts with a new object (L3).
 */
import type { V1LeaseSpec, V1ObjectMeta } from '@kubernetes/client-node' with { 'resolution-mode': 'import' };
import type { LeaseChange, LeaseHolder, LeaseRecord } from '@nest-cluster/core';
import { TOKEN_LIMIT } from '@nest-cluster/core/internal';
import type { ApiObject } from '../api/reflector.js';

/** Annotation of the Lease with the fencing token of the latest term. */
export const TOKEN_ANNOTATION = 'nest-cluster/fencing-token';
/**
 * Annotation with the token of the released term. A Lease without a holder counts as released only if both
 * annotations agree (L1).
 */
const RELEASED_ANNOTATION = 'nest-cluster/released-token';
/**
 * Annotation with the token and the list of voters (V7). Earlier versions keep annotations that they do not know, so the
 * list is valid only with the current token.
 */
const VOTERS_ANNOTATION = 'nest-cluster/voters';
/** A Lease without this annotation has format 1. */
export const FORMAT_ANNOTATION = 'nest-cluster/format';
const FORMAT = '1';

/** The relevant fields, with the names of the API. */
interface LeaseObject extends ApiObject {
  readonly metadata?: Readonly<Partial<Pick<V1ObjectMeta, 'name' | 'resourceVersion' | 'annotations'>>>;
  readonly spec?: Readonly<
    Partial<Pick<V1LeaseSpec, 'holderIdentity' | 'leaseDurationSeconds' | 'leaseTransitions'>> & {
      readonly renewTime?: string | null;
    }
  >;
}

export function hasKnownFormat({ metadata }: LeaseObject): boolean {
  return (metadata?.annotations?.[FORMAT_ANNOTATION] ?? FORMAT) === FORMAT;
}

/** Throws if the Lease has the format of a later version. */
export function readLease(object: ApiObject): LeaseRecord {
  const { metadata, spec }: LeaseObject = object;
  const annotations = metadata?.annotations ?? {};
  if (!hasKnownFormat(object))
    throw new Error(
      `this Lease has format ${annotations[FORMAT_ANNOTATION]?.slice(0, 20)}, and this node reads format ${FORMAT}: update nest-cluster on this node`,
    );
  const text = annotations[TOKEN_ANNOTATION];
  const holder = readHolder(spec?.holderIdentity);
  const seconds = spec?.leaseDurationSeconds ?? 0;
  const renewTime = spec?.renewTime ?? undefined;
  const voters = annotations[VOTERS_ANNOTATION];
  return {
    version: metadata?.resourceVersion ?? '',
    holder,
    isGivenBack: holder === null && text !== undefined && annotations[RELEASED_ANNOTATION] === text,
    token: readToken(text),
    durationMs: Number.isSafeInteger(seconds) && seconds > 0 ? seconds * 1000 : 0,
    renewal: renewTime && JSON.stringify([renewTime, spec?.holderIdentity, text]),
    source: object,
    ...(voters?.startsWith(`${text} `) && { voters: voters.slice(`${text} `.length) }),
  };
}

/**
 * The object to send. Contains the `uid` of the version that was read, so a late renewal cannot restore a
 * deleted Lease.
 */
export function writeLease(
  name: string,
  { base, holder, token, durationMs, voters }: LeaseChange,
  wallMs: number,
): object {
  const read = (base?.source ?? {}) as LeaseObject;
  const {
    [RELEASED_ANNOTATION]: _,
    [VOTERS_ANNOTATION]: _voters,
    ...annotations
  } = read.metadata?.annotations ?? {};
  const isNewTerm = holder !== null && base?.token !== token;
  const time = microTime(wallMs, read.spec?.renewTime);
  return {
    ...read,
    apiVersion: 'coordination.k8s.io/v1',
    kind: 'Lease',
    metadata: {
      ...read.metadata,
      name,
      annotations: {
        ...annotations,
        [FORMAT_ANNOTATION]: FORMAT,
        [TOKEN_ANNOTATION]: String(token),
        ...(voters !== undefined && { [VOTERS_ANNOTATION]: `${token} ${voters}` }),
        ...(holder === null && { [RELEASED_ANNOTATION]: String(token) }),
      },
    },
    spec: {
      ...read.spec,
      holderIdentity: holder === null ? '' : `${holder.name}_${holder.incarnation}`,
      leaseDurationSeconds: Math.ceil(durationMs / 1000),
      renewTime: time,
      ...(isNewTerm && { acquireTime: time, leaseTransitions: (read.spec?.leaseTransitions ?? 0) + 1 }),
    },
  };
}

/**
 * Timestamp in the format of the API, with six digits after the dot. Other nodes only check whether it has
 * changed, so it always differs from the last one, even if the clock was set back.
 */
function microTime(wallMs: number, last: string | null | undefined): string {
  const [time, next] = ['000Z', '001Z'].map((end) => new Date(wallMs).toISOString().replace(/Z$/, end));
  return (time === last ? next : time) ?? '';
}

function readToken(text: string | undefined): number {
  if (text === undefined) return 0;
  const token = /^\d{1,16}$/.test(text) ? Number(text) : Infinity;
  return token < TOKEN_LIMIT ? token : Infinity;
}

/** A holder that was written by other software has no incarnation, but is still valid. */
function readHolder(identity: string | undefined | null): LeaseHolder | null {
  if (!identity) return null;
  const cut = identity.lastIndexOf('_');
  return cut < 0
    ? { name: identity, incarnation: '' }
    : { name: identity.slice(0, cut), incarnation: identity.slice(cut + 1) };
}
