'use strict';
// Simulations and package tests run with the lowest priority beside other tests (scripts/test.mjs). They may get no processor for 15 minutes.
jest.setTimeout(2_400_000);
