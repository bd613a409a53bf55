// npm runs this in the folder of a library before it packs or publishes it.
import { existsSync } from 'node:fs';

if (!existsSync('dist/cjs/package.json') || existsSync('dist/.tsbuildinfo')) {
  console.error('dist is not the build for publishing. Use npm run pack, or scripts/publish.ts.');
  process.exit(1);
}
