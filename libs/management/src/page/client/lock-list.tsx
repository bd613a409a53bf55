/** The first page of held locks, with their age, the number of calls that wait, and a button that releases them. */
import type { LocksResponse } from '@nest-cluster/management/internal';
import type { Api } from './api.js';
import { ask } from './dialog.js';
import { arrange, button, element, part, setText, show } from './dom.js';
import { counted, duration } from './format.js';
import { attempt } from './toast.js';
import { bindField, parameterOf } from './route.js';

export class LockList {
  constructor(private readonly api: Api) {
    bindField('lock-prefix', 'locks', 'prefix');
  }

  async load(): Promise<void> {
    try {
      const prefix = parameterOf('prefix');
      const page = await this.api.locks(prefix);
      if (prefix === parameterOf('prefix')) this.draw(page);
    } catch (error) {
      setText(part('lock-count'), String(error));
    }
  }

  private draw({ locks, total }: LocksResponse): void {
    const shown = locks.length < total ? `, ${locks.length} shown` : '';
    setText(
      part('lock-count'),
      total === 0
        ? `No ${parameterOf('prefix') && 'such '}lock is held.`
        : `${counted(total, 'lock')}${shown}`,
    );
    show(part('lock-table'), total > 0);
    arrange(
      part('lock-rows'),
      locks,
      ({ key, token }) => `${token} ${key}`,
      ({ key, holder, token }) =>
        element(
          'tr',
          {},
          element('th', { scope: 'row' }, key),
          ...['Held by', 'Age', 'Waiting', 'Token'].map((label) => element('td', { 'data-label': label })),
          element(
            'td',
            { class: 'changes' },
            button('Release…', () => this.release(key, holder, token), {
              class: 'danger',
              'aria-label': `Release ${key}`,
            }),
          ),
        ),
      (row, { holder, ageMs, waiting, token }) => {
        const texts = [holder, duration(ageMs), waiting === null ? '?' : String(waiting), String(token)];
        for (const [index, text] of texts.entries()) setText(row.querySelectorAll('td').item(index), text);
      },
    );
  }

  private async release(key: string, holder: string, token: number): Promise<void> {
    const text = [
      `${holder} loses the lock, and the next call gets it at once.`,
      'Work that ignores its signal and its fencing token may then run beside the next holder.',
    ];
    if (!(await ask({ title: `Release ${key}?`, text, confirm: 'Release' }))) return;
    await attempt(`${key} was released`, () => this.api.releaseLock(key, token));
    await this.load();
  }
}
