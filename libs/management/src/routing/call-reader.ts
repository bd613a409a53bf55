/** Reads the input of a call as its declaration describes it, and refuses requests that match none. */
import { Inject, Injectable } from '@nestjs/common';
import { BodyReader } from '../http/body-reader.js';
import { incomingOf, type HttpRequest, type HttpResponse } from '../http/http.js';
import { behind, decoded, fieldsOf, readParameter } from '../http/input.js';
import { badRequest, methodNotAllowed, noSuchCall, type Problem } from '../http/problem.js';
import { RESOLVED_MANAGEMENT, type ResolvedManagement } from '../management-options.js';
import type { Operation } from '../openapi/operation.js';
import type { ValueOf } from '../openapi/schema.js';

/** The token of the list of all calls. */
export const OPERATIONS = Symbol('OPERATIONS');
/** The property in which each controller gets the reader. */
export const CALL_READER = Symbol('CALL_READER');

type Given = { readonly default: unknown } | { readonly ifMissing: string };
type Query<All> = {
  readonly [Name in keyof All]: ValueOf<All[Name]> | (All[Name] extends Given ? never : undefined);
};
type FieldOf<Body> = Body extends unknown ? keyof Body : never;

export interface Input<Call extends Operation> {
  readonly request: HttpRequest;
  readonly response: HttpResponse;
  readonly path: { readonly [Name in keyof Call['path']]: ValueOf<Call['path'][Name]> };
  /** Each parameter is checked when it is read, so the handler decides which of several errors comes first. */
  readonly query: Query<Call['query']>;
  readonly readBody: (depthMax?: number) => Promise<unknown>;
  /** The body as an object. Rejects fields that are not declared. */
  readonly readFields: () => Promise<
    Partial<Record<FieldOf<ValueOf<NonNullable<Call['body']>['schema']>>, unknown>>
  >;
}

@Injectable()
export class CallReader {
  constructor(
    @Inject(OPERATIONS) private readonly calls: readonly Operation[],
    @Inject(BodyReader) private readonly bodies: BodyReader,
    @Inject(RESOLVED_MANAGEMENT) private readonly management: ResolvedManagement,
  ) {}

  readInput<Call extends Operation>(call: Call, request: HttpRequest, response: HttpResponse): Input<Call> {
    const query = {};
    for (const [name, declared] of Object.entries(call.query ?? {}))
      Object.defineProperty(query, name, { get: () => readParameter(request, name, declared) });
    return {
      request,
      response,
      path: call.path && this.readPath(call, request),
      query,
      readBody: (depthMax) => this.bodies.read(request, depthMax),
      readFields: () => this.readFields(call, request),
    } as Input<Call>;
  }

  /** The error for a request that no handler answers. A handler that knows its route passes it, because Express ignores capitals. */
  refuseRequest(
    request: HttpRequest,
    rest = behind(request, `/${this.management.path}/`).replace(/\/$/, ''),
  ): Problem {
    const known = this.calls.filter(({ route, path }) => patternOf(route, path).test(rest));
    const allowed = ['GET', 'PUT', 'POST', 'DELETE'].filter((each) =>
      known.some(({ method }) => method === each),
    );
    if (allowed.length === 0) return noSuchCall();
    return methodNotAllowed(incomingOf(request).method ?? '', allowed.join(', ').replace('GET', 'GET, HEAD'));
  }

  /** The two platforms decode parameters differently, and a key may contain slashes, dots and percent signs. */
  private readPath({ route, path }: Operation, request: HttpRequest): Record<string, string> {
    const [kind, ...segments] = route.split('/');
    const rest = behind(request, `/${this.management.path}/${kind}/`);
    const [, wildcard] = route.split('*');
    if (wildcard && rest === '') throw badRequest(`a ${wildcard} is missing`);
    if (wildcard) return { [wildcard]: decoded(rest, wildcard) };
    const found = patternOf(segments.join('/'), path).exec(rest.replace(/\/$/, ''))?.groups;
    if (found === undefined) throw this.refuseRequest(request);
    return Object.fromEntries(Object.entries(found).map(([name, text]) => [name, decoded(text, 'name')]));
  }

  private async readFields({ body }: Operation, request: HttpRequest): Promise<object> {
    const given = await (body?.required ? this.bodies.read(request) : this.bodies.readOptional(request));
    const names = (body?.schema.oneOf ?? [body?.schema]).flatMap((each) =>
      Object.keys(each?.properties ?? {}),
    );
    return fieldsOf(given === undefined ? {} : given, [...new Set(names)]);
  }
}

function patternOf(route: string, path: Operation['path']): RegExp {
  const source = route
    .replace(/\*\w+/, '.+')
    .replace(/:(\w+)/g, (_, name: string) => `(?<${name}>${path?.[name]?.enum?.join('|') ?? '[^/]+'})`);
  return new RegExp(`^${source}$`);
}
