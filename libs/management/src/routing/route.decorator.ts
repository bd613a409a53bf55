/** Makes a method the handler of a declared call. It gets the input of the call, and returns the body of the response. */
import { Delete, Get, Post, Put, Req, Res, SetMetadata } from '@nestjs/common';
import { answer, type HttpRequest, type HttpResponse } from '../http/http.js';
import { OPERATION, type Operation } from '../openapi/operation.js';
import type { ValueOf } from '../openapi/schema.js';
import { CALL_READER, type CallReader, type Input } from './call-reader.js';

export type { Input };

export type Answer<Call extends Operation> = Call['answer'] extends { readonly type: string }
  ? void
  : ValueOf<Call['answer']['schema']>;

type Handler<Call extends Operation> = (input: Input<Call>) => Answer<Call> | Promise<Answer<Call>>;

const METHODS = { GET: Get, PUT: Put, POST: Post, DELETE: Delete };

export function Route<Call extends Operation>(call: Call) {
  return <Method extends Handler<Call>>(
    prototype: object,
    name: string,
    descriptor: TypedPropertyDescriptor<Method>,
  ): void => {
    const method = descriptor.value;
    async function handle(
      this: { [CALL_READER]: CallReader },
      request: HttpRequest,
      response: HttpResponse,
    ): Promise<void> {
      const body = await method?.call(this, this[CALL_READER].readInput(call, request, response));
      if (call.answer.type === undefined) answer(response, call.status ?? 200, body);
    }
    Object.assign(descriptor, { value: Object.defineProperty(handle, 'name', { value: name }) });
    Req()(prototype, name, 0);
    Res()(prototype, name, 1);
    for (const decorate of [METHODS[call.method](call.route), SetMetadata(OPERATION, call)])
      decorate(prototype, name, descriptor);
  };
}
