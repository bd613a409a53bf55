/** Converts every error of a management call to the documented format. */
import { Catch, type ArgumentsHost, type ExceptionFilter } from '@nestjs/common';
import { asError, Once, stackOf, TextLogger } from '@nest-cluster/core/internal';
import { answer, isAnswered, incomingOf, type HttpRequest, type HttpResponse } from './http.js';
import { INTERNAL, Problem, problemOf } from './problem.js';
import { accessOf } from './request-access.js';
import { mustClose } from './deferred-body.js';

@Catch()
export class ProblemFilter implements ExceptionFilter {
  private readonly logger = new TextLogger('ClusterManagement');
  private readonly advice = new Once();

  catch(error: unknown, host: ArgumentsHost): void {
    const http = host.switchToHttp();
    const response = http.getResponse<HttpResponse>();
    // An interceptor of the application may fail without a return value, after the response was sent.
    if (isAnswered(response)) return;
    const problem = problemOf(error);
    if (problem === undefined) {
      const { message } = asError(error);
      this.logger.error(`a management call failed: ${message}`, stackOf(error));
    }
    if (problem?.statusCode === 401 || problem?.statusCode === 403)
      this.adviseOnGuard(http.getRequest<HttpRequest>());
    if (mustClose(incomingOf(http.getRequest<HttpRequest>()))) response.header('Connection', 'close');
    const headers = error instanceof Problem ? error.headers : {};
    for (const [name, value] of Object.entries(headers)) response.header(name, value);
    const body = problem ?? INTERNAL;
    answer(response, body.statusCode, body);
  }

  private adviseOnGuard(request: HttpRequest): void {
    if (accessOf(request) !== undefined || !this.advice.isFirst()) return;
    this.logger.warn(
      'a global guard of the application has refused a management call. Send the management token as X-Cluster-Token beside the ' +
        'credentials of the application, or exempt these routes with the option decorators: [Public()]',
    );
  }
}
