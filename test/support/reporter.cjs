'use strict';
// Often only the end of a log is kept, so it repeats the slowest specs, the skipped tests and the failures. Its last line is the count.
const { relative } = require('node:path');

const SLOWEST = 20;
const FAILURE_LINES = 12;
/** Such a test checks something that the tested system does not have. */
const NOT_APPLICABLE = '(does not apply';

module.exports = class {
  constructor({ rootDir, testNamePattern }) {
    this.nameOf = ({ testFilePath, displayName }) =>
      `${relative(rootDir, testFilePath)} (${displayName?.name})`;
    // A pattern of names skips all other tests.
    this.wantsAll = testNamePattern === undefined;
  }

  onRunComplete(_, { testResults, numPassedTests, numFailedTests, numRuntimeErrorTestSuites }) {
    const secondsOf = ({ perfStats }) => Math.round((perfStats.end - perfStats.start) / 1_000);
    const slow = testResults
      .filter((spec) => secondsOf(spec) >= 10)
      .sort((one, other) => secondsOf(other) - secondsOf(one))
      .slice(0, SLOWEST)
      .map((spec) => `SLOW ${String(secondsOf(spec)).padStart(4)} s ${this.nameOf(spec)}`);
    const skipped = this.wantsAll ? testResults.flatMap((spec) => this.listSkipped(spec)) : [];
    const failures = testResults.flatMap((spec) => this.listFailures(spec));
    // CI has all that the tests need, so a test that it skips would never run.
    const lacking = process.env.CI ? skipped.length : 0;
    if (lacking > 0) this.error = new Error(`${lacking} tests were skipped`);
    const count = `${numPassedTests} passed, ${numFailedTests + numRuntimeErrorTestSuites + lacking} failed`;
    // Jest prints its own summary after this reporter has ended.
    process.once('exit', () => console.error([...slow, ...skipped, ...failures, count].join('\n')));
  }

  getLastError() {
    return this.error;
  }

  listSkipped(spec) {
    return spec.testResults
      .filter(({ status, fullName }) => !/passed|failed/.test(status) && !fullName.includes(NOT_APPLICABLE))
      .map(({ fullName }) => `SKIPPED ${this.nameOf(spec)}: ${fullName}`);
  }

  listFailures(spec) {
    const texts = spec.testResults
      .filter(({ status }) => status === 'failed')
      .map(({ fullName, failureMessages }) => `${fullName}\n${failureMessages[0]}`);
    if (spec.testExecError) texts.push(spec.failureMessage);
    return texts.map((text) => `FAILED ${this.nameOf(spec)}: ${text.split('\n', FAILURE_LINES).join('\n')}`);
  }
};
