/** An application in memory, and `nest add` on it. */
import { nestAdd, type Context, type NestAddOptions, type Tree } from './nest-add.js';

const MODULE = `import { Module } from '@nestjs/common';
import { AppController } from './app.controller.js';

@Module({
  imports: [],
  controllers: [AppController],
})
export class AppModule {}
`;
export const MAIN = `import { NestFactory } from '@nestjs/core';
import { AppModule } from './app.module.js';

async function bootstrap() {
  const app = await NestFactory.create(AppModule);
  await app.listen(3000);
}
await bootstrap();
`;

export function application(dependencies: Readonly<Record<string, string>> = {}): Map<string, string> {
  const all = { '@nest-cluster/core': '^0.2.0', ...dependencies };
  return new Map([
    ['package.json', JSON.stringify({ name: 'shop', dependencies: all })],
    ['src/app.module.ts', MODULE],
    ['src/main.ts', MAIN],
  ]);
}

/** Runs `nest add` on these files. Returns its messages and its tasks, the last of which fails if steps are left. */
export function add(files: Map<string, string>, options: Partial<NestAddOptions> = {}) {
  const messages: string[] = [];
  const tasks: unknown[] = [];
  const write = (path: string, content: string): void => void files.set(path, content);
  const tree: Tree = {
    exists: (path) => {
      if (path.startsWith('../')) throw new Error(`Path "/${path}" is invalid.`);
      return files.has(path);
    },
    readText: (path) => files.get(path) ?? '',
    readJson: (path) => JSON.parse(files.get(path) ?? '') as unknown,
    getDir: (folder) => {
      const inside = [...files.keys()].filter((path) => folder === '.' || path.startsWith(folder));
      const parts = inside.map((path) => path.slice(folder.length).split('/'));
      return {
        subfiles: parts.filter(({ length }) => length === 1).flat(),
        subdirs: parts.filter(({ length }) => length > 1).flatMap((names) => names.slice(0, 1)),
        visit: (visitor) => inside.forEach((path) => visitor(`/${path}`)),
      };
    },
    create: write,
    overwrite: write,
  };
  const log = (message: string): void => void messages.push(message);
  const context: Context = {
    logger: { info: log, warn: log },
    addTask: (task) => tasks.push(task.toConfiguration()),
  };
  nestAdd({ strategy: 'gossip', size: 3, sourceRoot: 'src', ...options })(tree, context);
  return { messages, tasks };
}
