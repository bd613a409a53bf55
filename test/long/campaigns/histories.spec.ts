/** The written histories of `test/simulator/campaigns`, with many seeds. */
jest.setTimeout(30 * 60_000);
process.env['HISTORY_SEEDS'] ??= '25';
jest.requireActual('../../simulator/histories/histories.spec.js');
