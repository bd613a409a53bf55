import fs from 'node:fs';
import { readOptions } from './resolve-options.js';

const MIB = 2 ** 20;

function resolveOnFargate(parentLimit: number, env = {}) {
  const read = fs.readFileSync;
  jest.spyOn(process, 'constrainedMemory').mockReturnValue(0);
  jest
    .spyOn(fs, 'readFileSync')
    .mockImplementation((path, options) =>
      String(path).endsWith('memory.stat')
        ? `rss 1\nhierarchical_memory_limit ${parentLimit}\n`
        : read(path, options),
    );
  const { store, notes } = readOptions({}, { AWS_EXECUTION_ENV: 'AWS_ECS_FARGATE', ...env }, []);
  return { bytesMax: store.bytesMax, warns: notes.some((note) => note.includes('Fargate task')) };
}

afterEach(() => jest.restoreAllMocks());

it('takes the budget of the store from the limit of the task', () => {
  expect(resolveOnFargate(512 * MIB)).toEqual({ bytesMax: 96 * MIB, warns: false });
});

it('warns if it sees no limit, unless the budget is set', () => {
  expect(resolveOnFargate(2 ** 62).warns).toBe(true);
  jest.restoreAllMocks();
  expect(resolveOnFargate(2 ** 62, { CLUSTER_STORE_BYTES_MAX: '100000' }).warns).toBe(false);
});
