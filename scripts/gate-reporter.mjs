// A reporter for Jest. It gives the release gate each result as soon as its file has ended, so that an interruption loses no finished file.
import { appendFileSync } from 'node:fs';

const { file, commit, nameByPath, pattern } = JSON.parse(process.env.GATE_RUN);

export default class GateReporter {
  ended = 0;

  onTestFileResult({ path }, { testResults, numFailingTests, testExecError, perfStats }) {
    const name = nameByPath[path];
    const skipped = testResults
      .filter(({ status, fullName }) => status !== 'passed' && status !== 'failed' && fullName.match(pattern))
      .map(({ fullName }) => `${name}: ${fullName}`);
    const hasFailed = numFailingTests > 0 || testExecError !== undefined;
    const seconds = (perfStats.end - perfStats.start) / 1_000;
    appendFileSync(file, `${JSON.stringify({ name, hasFailed, seconds, skipped, commit })}\n`);
    console.error(`GATE ${++this.ended} of ${Object.keys(nameByPath).length} files of this group have ended`);
  }
}
