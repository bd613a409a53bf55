import { readPages } from './pages.js';

it('no two tables of the benchmarks are of different releases or machines', () => {
  const notes = readPages('benchmarks').match(/^Release .*/gm) ?? [];
  const setups = new Set(notes.map((note) => note.replace(/`.*`/, '')));
  expect([...setups].slice(1)).toEqual([]);
});
