import { setImmediate as nextTurn } from 'node:timers/promises';
import { SessionPool } from './session-pool.js';

it('sends a renewal ahead of waiting statements, and the one that its answer causes too (L17)', async () => {
  const sent: string[] = [];
  const answers = new Map<string, () => void>();
  const pool = new SessionPool(() => ({
    connect: async () => 1,
    destroy: () => undefined,
    query: (sql) => {
      const name = /work (\w+)/.exec(sql)?.[1];
      if (name === undefined) return Promise.resolve([]);
      sent.push(name);
      return new Promise((resolve) => answers.set(name, () => resolve([])));
    },
  }));
  const answer = async (name: string): Promise<void> => {
    answers.get(name)?.();
    await nextTurn();
  };
  const others = ['a', 'b', 'c', 'd'].map((name) => pool.query(`work ${name}`));
  while (sent.length < 2) await nextTurn();
  const renewals = pool.queryFirst('work first').then(() => pool.queryFirst('work second'));
  for (const name of ['a', 'first', 'second', 'b', 'c', 'd']) await answer(name);
  await Promise.all([...others, renewals]);
  pool.close();
  expect(sent).toEqual(['a', 'b', 'first', 'second', 'c', 'd']);
});
