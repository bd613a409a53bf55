import { readPages } from './pages.js';

it('no two tables of the benchmarks are of different releases or machines', () => {
  const page = readPages('benchmarks');
  expect(page).toMatch(/^The figures are those of release /m);
  expect(page.match(/figures are those of release .*/g)?.slice(1)).toEqual([]);
});
