/** Functions that build schemas. Each schema also has the type of the values that it describes. */
export interface Schema<Value = unknown> {
  /** Only for the compiler. */
  readonly sample?: Value;
  readonly type?: 'object' | 'array' | 'string' | 'number' | 'integer' | 'boolean';
  readonly description?: string;
  readonly nullable?: boolean;
  readonly enum?: (string | boolean | null)[];
  readonly default?: string | number | boolean;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly minLength?: number;
  readonly maxLength?: number;
  readonly pattern?: string;
  readonly items?: Schema;
  readonly properties?: Record<string, Schema>;
  readonly required?: string[];
  readonly additionalProperties?: boolean;
  readonly oneOf?: Schema[];
}

export type ValueOf<Described> = Described extends Schema<infer Value> ? Value : never;
type Properties = Record<string, Schema>;
type ValuesOf<All> = { readonly [Name in keyof All]: ValueOf<All[Name]> };

const ofType =
  <Value>(type: Schema['type']) =>
  (description?: string): Schema<Value> => ({ type, ...(description && { description }) });

export const text = ofType<string>('string');
export const whole = ofType<number>('integer');
export const decimal = ofType<number>('number');
export const flag = ofType<boolean>('boolean');
export const onlyTrue = (description?: string): Schema<boolean> => ({ ...flag(description), enum: [true] });
/** A non-empty string with a maximum length. */
export const bounded = (maxLength: number, description?: string): Schema<string> => ({
  ...text(description),
  minLength: 1,
  maxLength,
});
/** A text of this form. */
export const formed = (pattern: RegExp, schema: Schema<string>): Schema<string> => ({
  ...schema,
  pattern: pattern.source,
});
export const between = (minimum: number, maximum: number, description?: string): Schema<number> => ({
  ...whole(description),
  minimum,
  maximum,
});
export const choice = <const Value extends string>(...values: Value[]): Schema<NoInfer<Value>> => ({
  type: 'string',
  enum: values,
});
/** One of the type's values. Does not compile if one is missing. */
export const choiceOf = <Value extends string>(values: Readonly<Record<Value, true>>): Schema<Value> =>
  choice(...(Object.keys(values) as Value[]));
export const list = <Item>(items: Schema<Item>): Schema<readonly Item[]> => ({ type: 'array', items });
/** A list of values must contain null as well. */
export const orNull = <Value>(schema: Schema<Value>): Schema<Value | null> => ({
  ...schema,
  nullable: true,
  ...(schema.enum && { enum: [...schema.enum, null] }),
});
export const either = <All extends Schema[]>(...schemas: All): Schema<ValueOf<All[number]>> => ({
  oneOf: schemas,
});
export const byDefault = <Value extends string | number | boolean>(
  value: NoInfer<Value>,
  schema: Schema<Value>,
): Schema<Value> & { readonly default: Value } => ({ ...schema, default: value });

/** An object with exactly these properties. */
export function object<All extends Properties>(properties: All, description?: string): Schema<ValuesOf<All>> {
  return {
    type: 'object',
    properties,
    required: Object.keys(properties),
    additionalProperties: false,
    ...(description && { description }),
  };
}

/** An object with a whole number for each name. */
export function numbersOf<Name extends string>(
  names: readonly Name[],
): Schema<Readonly<Record<Name, number>>> {
  return object(Object.fromEntries(names.map((name) => [name, whole()]))) as Schema<Record<Name, number>>;
}

/** The object with further properties, which may be missing. */
export function withOptional<Value, All extends Properties>(
  schema: Schema<Value>,
  properties: All,
): Schema<Value & Partial<ValuesOf<All>>> {
  return { ...(schema as Schema<never>), properties: { ...schema.properties, ...properties } };
}

/** An object with any of these properties. */
export function partial<All extends Properties>(properties: All): Schema<Partial<ValuesOf<All>>> {
  return { type: 'object', properties, additionalProperties: false };
}

/** Any JSON. */
export const anything = (description: string): Schema => ({ description });
