// CommonJS, because only `require` loads a module on demand without a promise.
function loadSimulator(): object {
  return require('@nest-cluster/testing/simulator');
}

export = loadSimulator;
