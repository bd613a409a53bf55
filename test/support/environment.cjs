'use strict';
const vm = require('node:vm');
const { TestEnvironment } = require('jest-environment-node');

// Jest compiles each module again for each spec file. A script is compiled once, and still runs separately in each context.
const scripts = new Map();
const { compileFunction } = vm;
function compileOnce(code, names, options) {
  const { filename, parsingContext } = options ?? {};
  if (!parsingContext || code.startsWith('#!')) return compileFunction(code, names, options);
  const key = `${filename} ${names}`;
  if (scripts.get(key)?.code !== code) {
    const script = new vm.Script(`(function (${names}) {\n${code}\n})`, { filename, lineOffset: -1 });
    scripts.set(key, { code, script });
  }
  return scripts.get(key).script.runInContext(parsingContext);
}

module.exports = class extends TestEnvironment {
  constructor(config, context) {
    // Jest puts an interceptor and a proxy in front of each global. Simulations need half the time without them.
    const { createContext } = vm;
    vm.createContext = () => createContext(vm.constants.DONT_CONTEXTIFY);
    super(config, context);
    vm.createContext = createContext;
    // Coverage counts by offsets in the file, which the wrapper of a script would shift.
    vm.compileFunction = config.globalConfig.collectCoverage ? compileFunction : compileOnce;
  }
};
