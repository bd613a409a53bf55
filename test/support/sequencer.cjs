'use strict';
// The longest specs start first, so that none of them runs alone at the end.
const { relative, sep } = require('node:path');
const { default: Sequencer } = require('@jest/test-sequencer');
const seconds = require('../seconds.json');

function secondsOf({ path, context: { config } }) {
  const name = relative(config.rootDir, path).split(sep).join('/');
  if (process.env.SPEC_MARK) return seconds[`${name} ${process.env.SPEC_MARK}`] ?? 0;
  return seconds[`${name} on ${config.displayName.name}`] ?? seconds[name] ?? 0;
}

module.exports = class extends Sequencer {
  sort(tests) {
    return super.sort(tests).sort((one, other) => secondsOf(other) - secondsOf(one));
  }
};
