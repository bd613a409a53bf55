/**
 * Describes the calls for `@nestjs/swagger` if the application has it. The package is optional, so its
 * decorators are applied here and not in the controllers.
 */
import type { Type } from '@nestjs/common';
import * as answers from './responses.js';
import { text } from './schema.js';
import { listHandlers, type Operation } from './operation.js';
import { ERRORS, ERRORS_OF_ACCESS, ERRORS_OF_ALL, ERRORS_OF_BODIES } from './errors.js';

const TAG = 'the revision of the entry in quotes, if it was written with a condition';

type Swagger = typeof import('@nestjs/swagger');

/** One module may start several applications, and its controllers are described only once. */
const described = new WeakSet<Type>();

export async function describeCalls(controllers: readonly Type[], isListed: boolean): Promise<void> {
  const swagger = await loadSwagger();
  if (swagger === undefined) return;
  for (const controller of controllers) {
    if (described.has(controller)) continue;
    described.add(controller);
    if (isListed) describe(swagger, controller);
    else swagger.ApiExcludeController()(controller);
  }
}

async function loadSwagger(): Promise<Swagger | undefined> {
  try {
    return await import('@nestjs/swagger');
  } catch {
    return undefined;
  }
}

function describe(swagger: Swagger, controller: Type): void {
  swagger.ApiTags('cluster')(controller);
  for (const [name, call] of listHandlers(controller)) {
    const descriptor = { value: controller.prototype[name] };
    const decorators = call === undefined ? [swagger.ApiExcludeEndpoint()] : decoratorsOf(swagger, call);
    for (const decorate of decorators) decorate(controller.prototype, name, descriptor);
  }
}

function decoratorsOf(swagger: Swagger, call: Operation): MethodDecorator[] {
  const { summary, path = {}, query = {}, headers = {}, body, status = 200, answer } = call;
  const tag = call.hasTag && { headers: { ETag: { description: TAG, schema: text() } } };
  const { description, schema, type = 'application/json' } = answer;
  return [
    swagger.ApiOperation({ summary }),
    ...Object.entries(path).map(([name, parameter]) => swagger.ApiParam({ name, schema: parameter })),
    ...Object.entries(query).map(([name, declared]) => {
      const { ifMissing, ifMalformed: _, ...parameter } = declared;
      return swagger.ApiQuery({ name, required: ifMissing !== undefined, schema: parameter });
    }),
    ...Object.entries(headers).map(([name, schema]) => swagger.ApiHeader({ name, schema })),
    ...(body === undefined ? [] : [swagger.ApiBody({ schema: body.schema, required: body.required })]),
    ...(body?.type === undefined ? [] : [swagger.ApiConsumes(body.type)]),
    swagger.ApiResponse({ status, description, ...tag, content: { [type]: { schema } } }),
    ...errorsOf(call).map((code) =>
      swagger.ApiResponse({
        status: code,
        description: ERRORS[code] ?? '',
        ...(code === 412 && tag),
        content: {
          'application/json': { schema: answers.problem },
          // A browser without a token gets the page, which asks for one.
          ...(code === 401 && type === 'text/html' && { [type]: { schema } }),
        },
      }),
    ),
    ...(call.openTo === 'everybody' ? [] : [swagger.ApiBearerAuth()]),
  ];
}

function errorsOf({ errors = [], body, openTo }: Operation): readonly number[] {
  const all = [
    ...ERRORS_OF_ALL,
    ...(openTo === 'everybody' ? [] : ERRORS_OF_ACCESS),
    ...(body === undefined ? [] : ERRORS_OF_BODIES),
    ...errors,
  ];
  return [...new Set(all)].toSorted((a, b) => a - b);
}
