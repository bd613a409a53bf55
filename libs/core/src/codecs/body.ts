/** Encodes message bodies like store values, with a limit of their own. */
import { dataOfBody } from './plain-object.js';
import { encodeInParts, type EncodedParts } from './value-encoder.js';

const ADVICE = 'send it in parts; bus.bodyBytesMax (CLUSTER_BUS_BODY_BYTES_MAX) allows at most 16 MiB';

type InstanceCheck = (instance: object, data: unknown) => void;

let checkInstance: InstanceCheck | undefined;

/** The check may throw for an instance that must not lose its class. It holds for the whole process, as the decorators of a class do. */
export function setInstanceCheck(check: InstanceCheck): void {
  checkInstance = check;
}

function convertInstance(instance: object): unknown {
  const data = dataOfBody(instance);
  checkInstance?.(instance, data);
  return data;
}

/** Throws `CLUSTER_VALUE_INVALID` with the path of the invalid part, or `CLUSTER_VALUE_TOO_LARGE`. */
export function encodeBody(body: unknown, bytesMax: number): EncodedParts {
  return encodeInParts(body, bytesMax, ADVICE, convertInstance);
}
