/**
 * The registries of class-transformer in the bundle that contains this file; none outside of a bundle. Bundlers follow only a literal
 * name, and accept a missing package only in a `require()` inside of `try`, so this file is CommonJS.
 */
const storages: unknown[] = [];

// A bundle that is an ES module has no `__filename`, and webpack can make it relative.
if (typeof __filename === 'undefined' || !/^(?:[\\/]|\w:).*bundled-storages\.c[jt]s$/u.test(__filename)) {
  // A bundler takes one of these two builds for the application.
  try {
    storages.push(require('class-transformer/cjs/storage'));
  } catch {
    // The application does not have the package.
  }
  try {
    storages.push(require('class-transformer/esm5/storage'));
  } catch {
    // The package is missing or external.
  }
}

export = storages;
