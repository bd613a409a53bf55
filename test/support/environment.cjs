'use strict';
// Each spec file loads its own copy of core, with its own AsyncLocalStorage. Before Node 24, one that was used stays enabled in the
// worker: it slows down each promise of all later files, and keeps the modules of its file in memory.
const { AsyncLocalStorage } = require('node:async_hooks');
const { TestEnvironment } = require('jest-environment-node');

const used = new Set();
const { run } = AsyncLocalStorage.prototype;
AsyncLocalStorage.prototype.run = function (...args) {
  used.add(this);
  return run.apply(this, args);
};

module.exports = class extends TestEnvironment {
  async teardown() {
    for (const storage of used) storage.disable();
    used.clear();
    await super.teardown();
  }
};
