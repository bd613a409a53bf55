/** Common decorators of all management controllers. */
import {
  applyDecorators,
  Controller,
  Inject,
  UseFilters,
  UseGuards,
  UseInterceptors,
  VERSION_NEUTRAL,
} from '@nestjs/common';
import { AccessGuard } from '../access/access.guard.js';
import { RequestGuard } from './request.guard.js';
import { ProblemFilter } from '../http/problem.filter.js';
import { ProblemInterceptor } from '../http/problem.interceptor.js';
import { CALL_READER, CallReader } from './call-reader.js';

const injectReader: ClassDecorator = ({ prototype }) => Inject(CallReader)(prototype, CALL_READER);

export function ManagementController(): ClassDecorator {
  return applyDecorators(
    Controller({ version: VERSION_NEUTRAL }),
    injectReader,
    UseGuards(AccessGuard, RequestGuard),
    UseInterceptors(ProblemInterceptor),
    UseFilters(ProblemFilter),
  );
}
