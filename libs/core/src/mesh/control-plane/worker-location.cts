/**
 * Finds the compiled file of the worker. In the published package, it is next to this file. If a tool runs the TypeScript sources,
 * the last build is used. If the application is bundled, its author must copy the file next to the program.
 *
 * This file is CommonJS, because `__dirname` works in both builds of the package, and `import.meta` only in one.
 */
import fs = require('node:fs');
import path = require('node:path');

const NAME = 'nest-cluster-worker.js';

function workerFile(): string | undefined {
  const { argv } = process;
  const program = argv[1] === undefined ? [] : [path.join(path.dirname(argv[1]), NAME)];
  // A bundle that is an ES module has no `__dirname`.
  const here = typeof __dirname === 'undefined' ? [] : [NAME, `../../../dist/mesh/control-plane/${NAME}`];
  const places = [...here.map((place) => path.join(__dirname, place)), ...program];
  return places.find((file) => fs.existsSync(file));
}

export = workerFile;
