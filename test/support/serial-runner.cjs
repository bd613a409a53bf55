'use strict';
// Jest uses its runners one after another, so nothing runs beside a spec of this one.
const { default: TestRunner } = require('jest-runner');

module.exports = class extends TestRunner {
  isSerial = true;
};
