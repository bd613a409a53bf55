/** An SDK that keeps spans in memory, registered with the real `@opentelemetry/api`. The test of the package uses the real SDK. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { randomBytes } from 'node:crypto';
import {
  context,
  isSpanContextValid,
  propagation,
  ROOT_CONTEXT,
  SpanKind,
  trace,
  type Attributes,
  type Context,
  type ContextManager,
  type Span,
  type SpanOptions,
  type SpanStatusCode,
  type TextMapPropagator,
  type Tracer,
} from '@opentelemetry/api';

export interface RecordedSpan {
  readonly name: string;
  readonly kind: string | undefined;
  readonly id: string;
  /** Id of the parent span; undefined without one. */
  readonly parent: string | undefined;
  /** The parent came with a message. */
  readonly isParentRemote: boolean;
  readonly attributes: Attributes;
  status?: SpanStatusCode;
}

/** Spans that have ended, in this order. */
export const spans: RecordedSpan[] = [];

export function registerSdk(): void {
  spans.length = 0;
  context.setGlobalContextManager(new StorageContexts());
  propagation.setGlobalPropagator(TRACE_CONTEXT);
  trace.setGlobalTracerProvider({ getTracer: () => TRACER });
}

export function removeSdk(): void {
  for (const api of [trace, propagation, context]) api.disable();
}

class StorageContexts implements ContextManager {
  private readonly storage = new AsyncLocalStorage<Context>();
  active = (): Context => this.storage.getStore() ?? ROOT_CONTEXT;
  with: ContextManager['with'] = (active, work, self, ...args) =>
    this.storage.run(active, () => work.apply(self as never, args));
  bind = <Target>(_active: Context, target: Target): Target => target;
  enable = () => this;
  disable = () => this;
}

const TRACE_CONTEXT: TextMapPropagator = {
  fields: () => ['traceparent'],
  inject(from, carrier, setter) {
    const span = trace.getSpanContext(from);
    if (span !== undefined) setter.set(carrier, 'traceparent', `00-${span.traceId}-${span.spanId}-01`);
    setter.set(carrier, 'tracestate', 'other=1');
  },
  extract(into, carrier, getter) {
    const [, traceId = '', spanId = ''] = String(getter.get(carrier, 'traceparent')).split('-');
    const span = { traceId, spanId, traceFlags: 1, isRemote: true };
    return isSpanContextValid(span) ? trace.setSpanContext(into, span) : into;
  },
};

const TRACER: Tracer = {
  startSpan: (name, options, from = context.active()) => record(name, options, from),
  startActiveSpan<Work extends (span: Span) => unknown>(name: string, ...rest: unknown[]): ReturnType<Work> {
    const work = rest.pop() as Work;
    const [options, from = context.active()] = rest as [SpanOptions?, Context?];
    const span = record(name, options, from);
    return context.with(trace.setSpan(from, span), () => work(span)) as ReturnType<Work>;
  },
};

function record(name: string, { kind = 0, attributes = {}, root }: SpanOptions = {}, from: Context): Span {
  const parent = root === true ? undefined : trace.getSpanContext(from);
  const id = randomBytes(8).toString('hex');
  const recorded: RecordedSpan = {
    name,
    kind: SpanKind[kind],
    id,
    parent: parent?.spanId,
    isParentRemote: parent?.isRemote === true,
    attributes: { ...attributes },
  };
  const traceId = parent?.traceId ?? randomBytes(16).toString('hex');
  const span = trace.wrapSpanContext({ traceId, spanId: id, traceFlags: 1 });
  return Object.assign(span, {
    setAttribute: (key: string, value: string) =>
      Object.assign(recorded.attributes, { [key]: value }) && span,
    setStatus: ({ code }: { code: SpanStatusCode }) => Object.assign(recorded, { status: code }) && span,
    end: () => void spans.push(recorded),
  });
}
