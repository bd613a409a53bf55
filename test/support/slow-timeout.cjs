'use strict';
// Simulations and installations take minutes on a busy machine.
jest.setTimeout(600_000);
