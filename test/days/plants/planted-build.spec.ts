import { join } from 'node:path';
import { plantFaults } from './planted-build.js';
import { PLANTS } from './plants.js';

it('finds the place of each plant in the sources', () => {
  const planted = [...plantFaults(join(__dirname, '../../..')).values()].join();
  expect(Object.keys(PLANTS).filter((name) => !planted.includes(JSON.stringify(name)))).toEqual([]);
});
