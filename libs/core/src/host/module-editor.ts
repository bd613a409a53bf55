/** Loads the editor of `@Module()` for `nest add`. */
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

export type Metadata = 'imports' | 'controllers' | 'providers';
/** The editor of `@Module()` in `@nestjs/schematics`. */
type MetadataManager = new (content: string) => {
  insert(metadata: Metadata, symbol: string): string | undefined;
};

/** A project in JavaScript lacks the package, but the CLI that runs this schematic has it. */
export function loadEditor(): MetadataManager {
  const load = createRequire(join(process.cwd(), 'package.json'));
  const path = load.resolve('@nestjs/schematics', { paths: [process.cwd(), dirname(process.argv[1] ?? '')] });
  return (load(path) as { MetadataManager: MetadataManager }).MetadataManager;
}
