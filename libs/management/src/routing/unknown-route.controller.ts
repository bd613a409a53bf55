/** Rejects all requests below the management path that are no call. Registered last. */
import { All, Inject, Req } from '@nestjs/common';
import type { HttpRequest } from '../http/http.js';
import { ManagementController } from './management-controller.decorator.js';
import { CallReader } from './call-reader.js';

@ManagementController()
export class UnknownRouteController {
  constructor(@Inject(CallReader) private readonly calls: CallReader) {}

  @All('*rest')
  refuse(@Req() request: HttpRequest): never {
    throw this.calls.refuseRequest(request);
  }
}
