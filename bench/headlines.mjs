// The figures of the README. They are cells of docs/benchmarks.md, so the two pages cannot disagree.

/** @typedef {(row: string, column: string) => string} ReadCell */

const POSTGRES = 'PostgreSQL engine';
const KILLED = 'killed leader';
const CRASHED = 'crashed leader';
const WRITE = 'write of 100 bytes';
const POSTGRES_WRITE = 'write to the PostgreSQL engine';
const ORDER = 'an order with a schedule';

/** A cell of `calls` has a time and a rate. */
const timeIn = (cell) => cell.replace(/, [\d,]+\/s$/, '');

/** @type {Record<string, (cell: ReadCell) => string>} */
const HEADLINES = {
  recovery: (cell) =>
    `After a \`kill -9\` of the leader, the next one leads in **${cell('mesh', KILLED)}** in a mesh, and in **${cell(POSTGRES, KILLED)}** on PostgreSQL (etcd's own election: ${cell('etcd', KILLED)}). After an uncaught exception, it leads in **${cell('mesh', CRASHED)}** and **${cell(POSTGRES, CRASHED)}**.`,
  calls: (cell) =>
    `Under load, a write to the store of three nodes takes **${timeIn(cell(WRITE, 'nest-cluster'))}** of processor time in a mesh (${timeIn(cell(WRITE, 'compared with'))}), and **${timeIn(cell(POSTGRES_WRITE, 'nest-cluster'))}** on PostgreSQL (${timeIn(cell(POSTGRES_WRITE, 'compared with'))}). Reads are local.`,
  orders: (cell) =>
    `A transaction with one row and one delayed job commits in **${cell(ORDER, 'nest-cluster')}** on a PostgreSQL that is 2 ms away (${cell(ORDER, 'compared with')}).`,
};

/**
 * Returns a list with an item for each of these parts that has a table.
 *
 * @type {(readSection: (part: string) => string) => string}
 */
export function listHeadlines(readSection) {
  const items = Object.entries(HEADLINES).flatMap(([part, describe]) => {
    const lines = readSection(part).match(/^\|.*/gm);
    if (lines === null) return [];
    const table = lines.map((line) => line.split('|').map((cell) => cell.trim()));
    return describe((row, column) => {
      const cell = table.find(([, title]) => title === row)?.[table[0].indexOf(column)];
      if (!cell) throw new Error(`the README needs "${column}" of "${row}", which ${part} has not measured`);
      return cell;
    });
  });
  return items.map((item) => `- ${item}`).join('\n');
}
