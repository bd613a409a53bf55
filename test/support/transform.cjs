'use strict';
// Jest transform: our TypeScript, and the ES modules found in node_modules, become CommonJS.
// Jest cannot require() an ES module without an experimental flag, and CommonJS packages such as
// @willsoto/nestjs-prometheus require the ESM-only @nestjs/common.
const { createHash } = require('node:crypto');
const { existsSync, readFileSync } = require('node:fs');
const { dirname, join } = require('node:path');
const { createTransformer } = require('@swc/jest');

const common = { swcrc: false, module: { type: 'commonjs' } };
const typescript = createTransformer({
  ...common,
  jsc: {
    target: 'es2022',
    parser: { syntax: 'typescript', decorators: true },
    transform: { legacyDecorator: true, decoratorMetadata: true, useDefineForClassFields: false },
    keepClassNames: true,
  },
});
const esm = createTransformer({
  ...common,
  sourceMaps: false,
  jsc: { target: 'es2022', parser: { syntax: 'ecmascript' } },
});

const SETTINGS = createHash('sha1')
  .update(readFileSync(__filename))
  .update(require('@swc/core').version)
  .digest('hex');

/**
 * Compiled exports are getters, which V8 does not inline. Plain values save a tenth of a simulation's time. A module in an import cycle may
 * lack some values when it ends, and then keeps its getters.
 */
const PLAIN_EXPORTS = `try {
  const all = Object.entries(exports);
  if (exports.__esModule && all.every(([, value]) => value !== undefined))
    module.exports = Object.defineProperty(Object.fromEntries(all), '__esModule', { value: true });
} catch {}`;
const HAS_CHANGING_EXPORT = /^export (let|var) /m;

const types = new Map();

/** The "type" in the nearest package.json that has one, like in Node. */
function packageType(dir) {
  let type = types.get(dir);
  if (type === undefined) {
    const file = join(dir, 'package.json');
    const up = dirname(dir);
    if (existsSync(file)) type = JSON.parse(readFileSync(file, 'utf8')).type ?? 'commonjs';
    else type = up === dir ? 'commonjs' : packageType(up);
    types.set(dir, type);
  }
  return type;
}

function pick(file) {
  if (file.endsWith('.ts') || file.endsWith('.cts')) return typescript;
  if (file.endsWith('.mjs')) return esm;
  // This CommonJS file calls import(), which Jest cannot run either.
  if (file.endsWith(join('@fastify', 'cookie', 'index.js'))) return esm;
  return file.endsWith('.js') && packageType(dirname(file)) === 'module' ? esm : undefined;
}

module.exports = {
  canInstrument: typescript.canInstrument,
  // The key of @swc/jest contains the project, so each project would transform Nest again.
  getCacheKey: (source, file, { instrument }) =>
    createHash('sha1').update(`${SETTINGS} ${file} ${instrument} `).update(source).digest('hex'),
  process(source, file, options) {
    const compiled = pick(file)?.process(source, file, options);
    if (compiled === undefined) return { code: source };
    // The ES modules of other packages may change an export in ways that the pattern misses.
    if (pick(file) === esm || HAS_CHANGING_EXPORT.test(source)) return compiled;
    return { ...compiled, code: `${compiled.code}\n${PLAIN_EXPORTS}` };
  },
};
