// All histories are one test file. Jest loads the simulator again for each file, which takes longer than most histories.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';

const FOLDER = join(__dirname, '.');

describe.each(readdirSync(FOLDER).filter((file) => file.endsWith('.history.ts')))('%s', (file) => {
  jest.requireActual(join(FOLDER, file));
});
