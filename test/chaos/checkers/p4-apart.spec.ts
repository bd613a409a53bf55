import { ALL, HistoryBuilder } from '../history/history-builder.fixture.js';
import type { Profile } from '../history/records.js';

const SIDES = [['n1'], ['n2', 'n3']];
const DOWNS = [
  ['1.1', 'n2'],
  ['1.1', 'n3'],
  ['2.1', 'n1'],
  ['3.1', 'n1'],
] as const;

/** Host 1 is cut off from second 2 to 10. Its write reaches host 2 in second 12. */
function crossing(recovery: Profile['recovery'], noticed: number = DOWNS.length): HistoryBuilder {
  const history = new HistoryBuilder({ recovery }).settle(1, ALL, {}).apart(2, [1, 2], [1, 3]);
  for (const [node, name] of DOWNS.slice(0, noticed))
    history.receives(node, 'nodeDown', 6, { node: { name } });
  return history
    .write('1.1', 'a', 'v1', 7, { ack: 'local' })
    .cut(10)
    .receives('2.1', 'storeWritten', 12, { key: 'a', value: 'v1' });
}

const violations = (history: HistoryBuilder) => history.settle(20, ALL, { a: 'v1' }).by('p4Apart');

describe('a write that reaches another side (P4)', () => {
  it('is a violation without a choice, and before one', () => {
    expect(violations(crossing('manual'))).toHaveLength(1);
    expect(violations(crossing('manual').choose(13, 'n1', SIDES))).toHaveLength(1);
  });

  it('is allowed after a choice, and with automatic recovery', () => {
    expect(violations(crossing('manual').choose(11, 'n1', SIDES))).toEqual([]);
    expect(violations(crossing('automatic'))).toEqual([]);
  });

  it('is allowed if a node missed the cut or was stopped', () => {
    expect(violations(crossing('manual', 3))).toEqual([]);
    expect(violations(crossing('manual').stop(3, 8, 9))).toEqual([]);
  });
});
