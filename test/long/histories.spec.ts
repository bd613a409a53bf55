/** The written histories of `test/simulation`, with many seeds. */
jest.setTimeout(30 * 60_000);
process.env['HISTORY_SEEDS'] ??= '25';
jest.requireActual('../simulation/histories.spec.js');
