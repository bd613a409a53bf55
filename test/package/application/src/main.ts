import './instrument.js';
import { MikroORM, RequestContext } from '@mikro-orm/core';
import { ClusterStore } from '@nest-cluster/core';
import { ClusterSessions } from '@nest-cluster/session';
import { ClusterIoAdapter } from '@nest-cluster/socket-io';
import { NestFactory } from '@nestjs/core';
import { DocumentBuilder, SwaggerModule } from '@nestjs/swagger';
import session from 'express-session';
import { ClsMiddleware } from 'nestjs-cls';
import { AppModule } from './app.module.js';
import { setting } from './journal.js';

async function bootstrap(): Promise<void> {
  const app = await NestFactory.create(AppModule);
  const { em } = app.get(MikroORM);
  app.use(new ClsMiddleware({}).use);
  app.use((_request: unknown, _response: unknown, next: () => void) => RequestContext.create(em, next));
  const store = new ClusterSessions(app.get(ClusterStore));
  app.use(session({ store, secret: setting('SHOP_JWT_SECRET'), resave: true, saveUninitialized: false }));
  app.useWebSocketAdapter(new ClusterIoAdapter(app));
  app.enableShutdownHooks();
  SwaggerModule.setup('api', app, () => SwaggerModule.createDocument(app, new DocumentBuilder().build()));
  await app.listen(setting('PORT'), '127.0.0.1');
}

void bootstrap();
