/**
 * Description of one call, attached to its handler. The OpenAPI document contains it, and `RequestGuard`
 * enforces it.
 */
import { SetMetadata } from '@nestjs/common';
import type { Schema } from './schema.js';

export interface OperationDescription {
  readonly summary: string;
  /** Parameters in the path. */
  readonly path?: Readonly<Record<string, Schema>>;
  readonly query?: Readonly<Record<string, Schema>>;
  /** Headers with conditions. */
  readonly headers?: Readonly<Record<string, Schema>>;
  /** Required parameters in the query. */
  readonly required?: readonly string[];
  readonly body?: { readonly schema: Schema; readonly required: boolean; readonly type?: string };
  readonly status?: number;
  readonly answer: { readonly description: string; readonly schema: Schema; readonly type?: string };
  /** The response may have the revision of an entry as `ETag`. */
  readonly hasTag?: boolean;
  /** In addition to the errors that every call may return. */
  readonly errors?: readonly number[];
  readonly isOpen?: boolean;
}

/** The calls of one controller, by name. */
export type Operations<Name extends string> = Readonly<Record<Name, OperationDescription>>;

export const OPERATION = Symbol('CALL');
export const Operation = (description: OperationDescription) => SetMetadata(OPERATION, description);
