/** Bundlers follow only a literal name, and accept a missing package only in a `require()` inside of `try`, so this file is CommonJS. */
let register: unknown;
try {
  ({ register } = require('@prometheus-io/client') as { readonly register: unknown });
} catch {
  // The application does not have the package.
}

export = { register };
