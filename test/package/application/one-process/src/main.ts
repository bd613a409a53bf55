import { NestFactory } from '@nestjs/core';
import { withClusterLock } from '@nest-cluster/core';
import { AppModule } from './app.module';
import { Database } from './database';

async function bootstrap(): Promise<void> {
  const app = await NestFactory.create(AppModule);
  await withClusterLock(app, 'migrations', () => app.get(Database).runMigrations());
  app.enableShutdownHooks();
  await app.listen(process.env['PORT'] ?? 3000, process.env['HOST'] ?? '0.0.0.0');
}

bootstrap().catch((error: unknown) => {
  console.error(error);
  process.exitCode = 1;
});
