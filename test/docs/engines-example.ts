import { ClusterModule } from '@nest-cluster/core';
import { postgres, postgresLease, postgresStore } from '@nest-cluster/postgres';
import pg from 'pg';

const client = new pg.Pool({ connectionString: process.env['DATABASE_URL'] });

export const cluster = ClusterModule.forRoot(postgres({ client }), {
  leadership: postgresLease({ client }),
  store: postgresStore({ client }),
});
