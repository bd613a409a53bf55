/** The first page of elections by name, each with its leader. Hidden if there are none. */
import type { ElectionsResponse } from '@nest-cluster/management/internal';
import type { Api } from './api.js';
import { arrange, button, element, part, setText, show } from './dom.js';
import { counted } from './format.js';
import { attempt } from './toast.js';

export class ElectionList {
  constructor(private readonly api: Api) {}

  async load(): Promise<void> {
    const page = await this.api.elections().catch(() => undefined);
    if (page !== undefined) this.draw(page);
  }

  private draw({ elections, total }: ElectionsResponse): void {
    show(part('elections'), total > 0);
    const shown = elections.length < total ? `, ${elections.length} shown` : '';
    setText(part('election-count'), `${counted(total, 'election')}${shown}`);
    arrange(
      part('election-list'),
      elections,
      ({ name }) => name,
      ({ name }) =>
        element(
          'li',
          { class: 'row' },
          element('span', { class: 'grow' }),
          button('Step down', () => this.stepDown(name), { class: 'changes' }),
        ),
      (item, { name, leader }) => {
        const [text, stepDown] = [item.querySelector('span'), item.querySelector('button')];
        if (text) setText(text, `${name}: ${leader ?? 'no leader'}`);
        if (stepDown) show(stepDown, leader !== null);
      },
    );
  }

  private async stepDown(name: string): Promise<void> {
    await attempt(`the leader of ${name} was asked to step down`, () => this.api.endElection(name));
    await this.load();
  }
}
