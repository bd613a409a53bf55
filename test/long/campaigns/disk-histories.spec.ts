/** The random histories of whole applications with old and damaged disks, with more seeds. */
process.env['DISK_HISTORY_SEEDS'] ??= '10';
jest.requireActual('../../features/disks/disk-histories.spec.js');
