import type { INestApplication } from '@nestjs/common';
import { ClusterStore } from '@nest-cluster/core';
import { ClusterSessions } from '@nest-cluster/session';
import session from 'express-session';

export function useSessions(app: INestApplication, secret: string): void {
  const store = new ClusterSessions(app.get(ClusterStore));
  app.use(session({ store, secret, resave: false, saveUninitialized: false }));
}
