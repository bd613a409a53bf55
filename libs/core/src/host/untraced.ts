/**
 * Keeps the cluster's own calls of a driver out of traces. Their arguments contain sessions and other values, and an idle node makes
 * several each second. Both tracers share their state through a global variable, so neither is imported.
 */
import { inCleanContext } from '../support/clean-context.js';
import { findContexts, isTracing } from '../telemetry/traced.js';

/** The key under which a context of OpenTelemetry has the order to make no span. */
const SUPPRESSION = Symbol.for('OpenTelemetry SDK Context Key SUPPRESS_TRACING');
/** What `suppressTracing()` of Sentry sets. */
const SENTRY_SUPPRESSION = { __SENTRY_SUPPRESS_TRACING__: true };

interface SentryScopes {
  withScope?<Result>(call: (scope: { setSDKProcessingMetadata?(data: object): unknown }) => Result): Result;
}

/** Each version of Sentry has its state under its number. */
interface SentryGlobal {
  readonly __SENTRY__?: { readonly version?: string } & Readonly<Record<string, { acs?: SentryScopes }>>;
}

/** Makes a call of a driver. OpenTelemetry and Sentry record no span for it, or for anything that it starts. */
export function withoutNewTrace<Result>(call: () => Result): Result {
  const contexts = findContexts();
  if (contexts === undefined) return withoutSentry(call);
  return contexts.with(contexts.active().setValue(SUPPRESSION, true), () => withoutSentry(call));
}

/** Handles a notification of a driver. Its socket keeps the context of the call that has opened it, with a span or without tracing. */
export function outsideTrace(handle: () => void): void {
  if (isTracing()) inCleanContext(handle);
  else handle();
}

/** Since version 11, Sentry does not read the context of OpenTelemetry. */
function withoutSentry<Result>(call: () => Result): Result {
  const versions = (globalThis as SentryGlobal).__SENTRY__;
  const scopes = versions?.[versions.version ?? '']?.acs;
  if (scopes?.withScope === undefined) return call();
  return scopes.withScope((scope) => {
    scope.setSDKProcessingMetadata?.(SENTRY_SUPPRESSION);
    return call();
  });
}
