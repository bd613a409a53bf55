/** Sentry wants to start before any other import. Its transport drops every event. */
import 'reflect-metadata';
import * as Sentry from '@sentry/nestjs';

Sentry.init({
  dsn: 'http://key@127.0.0.1:1/1',
  transport: (options) => Sentry.createTransport(options, () => Promise.resolve({})),
});
