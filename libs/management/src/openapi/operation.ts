/** The declaration of one call. Its route, its input, the type of its response and its OpenAPI entry are derived from it. */
import type { Type } from '@nestjs/common';
import type { Schema } from './schema.js';

/** A parameter in the query. A type, a list of values and a range are always enforced. */
export interface Parameter<Value = unknown> extends Schema<Value> {
  /** Makes it required, and is the error without it. */
  readonly ifMissing?: string;
  /** Enforces `pattern`, and is the error for another text. */
  readonly ifMalformed?: string;
}

export interface Operation {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  /** Relative to the management path. `:name` is one segment, and `*name` all the rest. */
  readonly route: string;
  /**
   * Without it, the call needs the full token. `everybody`: no token is needed. `readers`: the read-only token is enough, so the call must
   * change nothing and hide stored values from it. `link`: like `readers`, and the token may be in the query, because a browser follows a
   * link to this route.
   */
  readonly openTo?: 'everybody' | 'readers' | 'link';
  readonly summary: string;
  /** Parameters in the route. */
  readonly path?: Readonly<Record<string, Schema<string>>>;
  readonly query?: Readonly<Record<string, Parameter>>;
  /** Headers with conditions. */
  readonly headers?: Readonly<Record<string, Schema>>;
  readonly body?: { readonly schema: Schema; readonly required: boolean; readonly type?: string };
  readonly status?: number;
  /** With a `type`, it is no JSON, and the handler sends it itself. */
  readonly answer: { readonly description: string; readonly schema: Schema; readonly type?: string };
  /** The response may have the revision of an entry as `ETag`. */
  readonly hasTag?: boolean;
  /** In addition to the errors that every call may return. */
  readonly errors?: readonly number[];
}

export const OPERATION = Symbol('OPERATION');

/** The handlers of a controller by name. One that only refuses a request has no operation. */
export function listHandlers({ prototype }: Type): (readonly [string, Operation | undefined])[] {
  return Object.getOwnPropertyNames(prototype).map((name) => [
    name,
    Reflect.getMetadata(OPERATION, prototype[name]),
  ]);
}
