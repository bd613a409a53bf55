/** The first page of groups, with the number of members and their nodes. */
import type { GroupsResponse } from '@nest-cluster/management/internal';
import type { Api } from './api.js';
import { arrange, element, part, setText } from './dom.js';
import { counted, named } from './format.js';

export class GroupList {
  constructor(private readonly api: Api) {}

  async load(): Promise<void> {
    try {
      this.draw(await this.api.groups());
    } catch (error) {
      setText(part('group-count'), String(error));
    }
  }

  private draw({ groups, total }: GroupsResponse): void {
    const shown = groups.length < total ? `, ${groups.length} shown` : '';
    setText(
      part('group-count'),
      total === 0 ? 'No group has members.' : `${counted(total, 'group')}${shown}`,
    );
    arrange(
      part('group-list'),
      groups,
      ({ group }) => group,
      () => element('li'),
      (item, { group, size, nodes }) =>
        setText(item, `${group}: ${counted(size, 'member')} on ${named(nodes, 6)}`),
    );
  }
}
