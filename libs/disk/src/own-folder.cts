/** This file is CommonJS, because `__dirname` works in both builds of the package. A bundle that is an ES module has none. */
export = typeof __dirname === 'undefined' ? undefined : __dirname;
