/** A server on loopback that takes the place of Sentry, and of a collector of OpenTelemetry. */
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';

export interface ExportedSpan {
  readonly name: string;
  readonly traceId: string;
  readonly startedAt: number;
  /** The whole span as JSON. */
  readonly text: string;
}

/** The fields of both formats. */
interface WireSpan {
  readonly name?: string;
  readonly traceId?: string;
  readonly trace_id?: string;
  readonly startTimeUnixNano?: string;
  readonly start_timestamp?: number;
}

export class TraceCollector {
  /** The body of each request. */
  readonly bodies: string[] = [];
  private readonly server = createServer((request, response) => {
    this.keepBody(request).then(
      () => response.end('{}'),
      () => response.destroy(),
    );
  });

  static async start(): Promise<TraceCollector> {
    const collector = new TraceCollector();
    await once(collector.server.listen(0, '127.0.0.1'), 'listening');
    return collector;
  }

  /** The variables that lead both SDKs here. */
  get env(): Record<string, string> {
    const host = `127.0.0.1:${(this.server.address() as AddressInfo).port}`;
    return {
      SENTRY_DSN: `http://key@${host}/1`,
      OTEL_EXPORTER_OTLP_ENDPOINT: `http://${host}`,
      OTEL_EXPORTER_OTLP_PROTOCOL: 'http/json',
      OTEL_BSP_SCHEDULE_DELAY: '100',
      OTEL_NODE_RESOURCE_DETECTORS: 'none',
    };
  }

  listSpans(): ExportedSpan[] {
    const spans: ExportedSpan[] = [];
    const collect = (_key: string, value: WireSpan | null): unknown => {
      const { name, trace_id, traceId = trace_id, startTimeUnixNano, start_timestamp } = value ?? {};
      const startedAt = start_timestamp ? start_timestamp * 1e3 : Number(startTimeUnixNano) / 1e6;
      if (name && traceId && startedAt > 0)
        spans.push({ name, traceId, startedAt, text: JSON.stringify(value) });
      return value;
    };
    for (const line of this.bodies.flatMap((body) => body.split('\n'))) if (line) JSON.parse(line, collect);
    return spans;
  }

  async close(): Promise<void> {
    this.server.closeAllConnections();
    await once(this.server.close(), 'close');
  }

  private async keepBody(request: IncomingMessage): Promise<void> {
    const bytes = await buffer(request);
    this.bodies.push(String(request.headers['content-encoding'] === 'gzip' ? gunzipSync(bytes) : bytes));
  }
}
