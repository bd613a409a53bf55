// Node refuses TypeScript below a folder node_modules. An installation from git runs the scripts there if npm has its cache there.
import { readFileSync } from 'node:fs';
import { registerHooks, stripTypeScriptTypes } from 'node:module';

const SCRIPTS = new URL('.', import.meta.url).href;

if (SCRIPTS.includes('/node_modules/'))
  registerHooks({
    load(url, context, loadNext) {
      if (!url.startsWith(SCRIPTS) || !url.endsWith('.ts')) return loadNext(url, context);
      const source = stripTypeScriptTypes(readFileSync(new URL(url), 'utf8'));
      return { format: 'module', source, shortCircuit: true };
    },
  });
