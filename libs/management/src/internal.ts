/** @internal The bodies of the REST API, for the dashboard and the tests. Clients take them from the OpenAPI document. */
export type { ProblemCode } from './http/problem.js';
export type * from './openapi/response-types.js';
