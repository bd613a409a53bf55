/** This file is CommonJS, because `__filename` works in both builds of the package. A bundle that is an ES module has none. */
export = typeof __filename === 'undefined' ? '' : __filename;
