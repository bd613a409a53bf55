import { Global, Injectable, Module, type OnApplicationShutdown } from '@nestjs/common';
import { Pool } from 'pg';

/** Each release has one more table, which its code needs. */
export const RELEASE = Number(process.env['RELEASE'] ?? 1);

@Injectable()
export class Database implements OnApplicationShutdown {
  readonly pool = new Pool({ connectionString: process.env['DATABASE_URL'], allowExitOnIdle: true });

  /** Like the migrations of most ORMs, this fails if two processes run it at once. */
  async runMigrations(): Promise<void> {
    const table = `rules_${RELEASE}`;
    const { rows } = await this.pool.query('select to_regclass($1) as found', [table]);
    if (rows[0].found !== null) return;
    await this.pool.query(`select pg_sleep(0.5); create table ${table} as select ${RELEASE} as release`);
    console.log(`migrated to ${RELEASE}`);
  }

  onApplicationShutdown(): Promise<void> {
    return this.pool.end();
  }
}

@Global()
@Module({ providers: [Database], exports: [Database] })
export class DatabaseModule {}
