// The figures of the README. They are cells of docs/benchmarks.md, so the two pages cannot disagree.

/** @typedef {(row: string, column: string) => string} ReadCell */

const OURS = 'PostgreSQL engine';
const COST = 'processor time';
const ORDER = 'an order with a schedule';

/** @type {Record<string, (cell: ReadCell) => string>} */
const HEADLINES = {
  orders: (cell) =>
    `A transaction with one row and one delayed job commits in **${cell(ORDER, 'nest-cluster')}** on a database that is 2 ms away (${cell(ORDER, 'compared with')}).`,
  runs: (cell) =>
    `Each job of a backlog on PostgreSQL takes **${cell(OURS, COST)}** of processor time (BullMQ there: ${cell('BullMQ on PostgreSQL', COST)}; Graphile Worker: ${cell('Graphile Worker', COST)}, or ${cell('Graphile Worker, batching', COST)} with batching).`,
  repeat: (cell) =>
    `After a \`kill -9\`, another replica repeats the run in **${cell(OURS, 'repeated after')}** (pg-boss 10 with a time limit of 30 s: ${cell('pg-boss', 'repeated after')}).`,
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
