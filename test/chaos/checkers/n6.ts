/** N6: a process ends when it is asked to, and only then. */
import { at, type Checker } from '../history/history.js';

export const n6: Checker = (history) =>
  history
    .of('ended')
    .filter(({ how, t0, t1 }) => how === 'stuck' || t0 === t1)
    .map(({ node, how, t0, t1 }) => ({
      rule: 'N6',
      what:
        how !== 'stuck'
          ? `${node} ended by itself at ${at(history, t1)}: ${how}`
          : `${node} was asked to end at ${at(history, t0)}, and had to be killed at ${at(history, t1)}`,
    }));
