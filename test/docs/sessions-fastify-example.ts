import fastifyCookie from '@fastify/cookie';
import fastifySession from '@fastify/session';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { ClusterStore } from '@nest-cluster/core';
import { ClusterSessions } from '@nest-cluster/session';

export async function useSessions(app: NestFastifyApplication, secret: string): Promise<void> {
  const store = new ClusterSessions(app.get(ClusterStore));
  await app.register(fastifyCookie);
  await app.register(fastifySession, { store, secret, saveUninitialized: false, cookie: { secure: 'auto' } });
}
