import { readPages } from './pages.js';

it.each(['benchmarks', 'internals/benchmarks'])(
  'no two tables of %s are of different releases or machines',
  (name) => {
    const page = readPages(name);
    expect(page).toMatch(/^The figures are those of release /m);
    expect(page.match(/figures are those of release .*/g)?.slice(1)).toEqual([]);
  },
);
