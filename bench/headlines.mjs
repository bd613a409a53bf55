// The figures of the README. They are cells of docs/benchmarks.md, so the two pages cannot disagree.

/** @typedef {(row: string, column: string) => string} ReadCell */

const OURS = 'PostgreSQL engine';
const ORDER = 'an order with a schedule';

/** @type {Record<string, (cell: ReadCell) => string>} */
const HEADLINES = {
  orders: (cell) =>
    `An order with its schedule commits in **${cell(ORDER, 'nest-cluster')}** on a database that is 2 ms away (${cell(ORDER, 'compared with')}).`,
  spread: (cell) =>
    `Eight replicas work off a backlog of 20 ms runs **${cell(OURS, 'speed-up')} times** as fast as one (BullMQ: ${cell('BullMQ', 'speed-up')} times).`,
  repeat: (cell) =>
    `After a \`kill -9\`, another replica repeats the run in **${cell(OURS, 'repeated after')}** (BullMQ with its defaults: ${cell('BullMQ', 'repeated after')}).`,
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
