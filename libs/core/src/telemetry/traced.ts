/**
 * Spans of OpenTelemetry. `@opentelemetry/api` keeps the registered SDK in a global variable, which all its copies and versions 1.x
 * share. This file reads that variable and imports only types. So it needs no package at run time, also in a bundle, and a call without
 * an SDK only reads the variable.
 */
import type {
  ContextManager,
  Link,
  Span,
  TextMapGetter,
  TextMapPropagator,
  TracerProvider,
} from '@opentelemetry/api';
import { asError, codeOf, isPromiseLike } from '../support/unknown-value.js';

const REGISTRY = Symbol.for('opentelemetry.js.api.1');
/** The key under which a context has its span. */
const SPAN = Symbol.for('OpenTelemetry Context Key SPAN');

interface Registry {
  readonly trace?: TracerProvider;
  readonly context?: ContextManager;
  readonly propagation?: TextMapPropagator;
}

/** Values of `SpanKind`. */
const KINDS = { internal: 0, producer: 3, consumer: 4 } as const;
/** Value of `SpanStatusCode.ERROR`. */
const ERROR = 2;

/** The only field that travels with messages. */
const FIELD = 'traceparent';
const VALID = /^[\da-f]{2}-[\da-f]{32}-[\da-f]{16}-[\da-f]{2}$/u;
const GETTER: TextMapGetter<string> = {
  get: (text, name) => (name === FIELD ? text : undefined),
  keys: () => [FIELD],
};

export interface SpanOptions {
  /** Default: `internal`. */
  readonly kind?: keyof typeof KINDS;
  /** Must contain no keys and values of the application. */
  readonly attributes?: Readonly<Record<string, string | number>>;
  /** `traceparent` of the parent. If it is empty or invalid, the span has no parent. Default: the current span is the parent. */
  readonly parent?: string;
  /** What `describeSpan()` has returned for a span that led to this one. */
  readonly link?: string | undefined;
}

/** False without a registered SDK. Frequent calls ask it before they create the options of a span. */
export function isTracing(): boolean {
  return registered()?.trace !== undefined;
}

/** Runs the work in a span, which ends when the work or its promise has ended. Returns and throws what the work does. */
export function traced<Result>(
  name: string,
  { kind = 'internal', attributes = {}, parent, link }: SpanOptions,
  work: () => Result,
): Result {
  const registry = registered();
  if (registry?.trace === undefined) return work();
  const { trace, propagation } = registry;
  const current = registry.context?.active();
  const context = parent && current && propagation ? propagation.extract(current, parent, GETTER) : current;
  // Work that a timer or a socket starts may run in the context of an earlier span. An invalid parent does not change the context.
  const root = parent !== undefined && context === current;
  const options = {
    kind: KINDS[kind],
    attributes,
    root,
    ...(link && VALID.test(link) && { links: [readLink(link)] }),
  };
  const run = (span: Span): Result => runIn(span, work);
  const tracer = trace.getTracer('@nest-cluster/core');
  return context === undefined
    ? tracer.startActiveSpan(name, options, run)
    : tracer.startActiveSpan(name, options, context, run);
}

/** W3C `traceparent` of the current span, for `parent` on another node; empty without a span. */
export function traceparent(): string {
  const registry = registered();
  if (registry?.context === undefined) return '';
  let text = '';
  registry.propagation?.inject(registry.context.active(), undefined, {
    set: (_, name, value) => {
      if (name === FIELD && VALID.test(value)) text = value;
    },
  });
  return text;
}

/** Like `traceparent()`, but it needs no propagator of that format. Undefined without a span. */
export function describeSpan(): string | undefined {
  const ids = findSpan()?.spanContext();
  if (ids === undefined || !/[^0]/.test(ids.traceId)) return undefined;
  return `00-${ids.traceId}-${ids.spanId}-0${ids.traceFlags & 1}`;
}

/** Undefined without a registered SDK. */
export function findContexts(): ContextManager | undefined {
  return registered()?.context;
}

function findSpan(): Span | undefined {
  return findContexts()?.active().getValue(SPAN) as Span | undefined;
}

function readLink(text: string): Link {
  const [, traceId = '', spanId = '', flags = ''] = text.split('-');
  return { context: { traceId, spanId, traceFlags: Number.parseInt(flags, 16), isRemote: true } };
}

function registered(): Registry | undefined {
  return (globalThis as { readonly [REGISTRY]?: Registry })[REGISTRY];
}

function runIn<Result>(span: Span, work: () => Result): Result {
  const failed = (error: unknown): void => {
    if (asError(error).name === 'PostponeError') return span.end();
    span.setAttribute('error.type', codeOf(error) ?? asError(error).name);
    // Messages may contain keys and values.
    span.setStatus({ code: ERROR });
    span.end();
  };
  let result: Result;
  try {
    result = work();
  } catch (error) {
    failed(error);
    throw error;
  }
  if (!isPromiseLike(result)) {
    span.end();
    return result;
  }
  // Some query builders run their query at each call of `then`, so only this promise may call it.
  const promise = Promise.resolve(result);
  promise.then(() => span.end(), failed);
  return promise as Result;
}
