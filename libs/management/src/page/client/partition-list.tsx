/**
 * Partitions and their manual resolution: the sides, their differences, and choices with a preview of the
 * losses.
 */
import type {
  DifferenceResponse,
  PartitionResponse,
  PartitionReport,
} from '@nest-cluster/management/internal';
import type { Api } from './api.js';
import { ask } from './dialog.js';
import { arrange, button, element, part, show } from './dom.js';
import { clock, counted, named } from './format.js';
import { attempt, showToast } from './toast.js';

const STATE_WORDS: Readonly<Record<PartitionResponse['state'], string>> = {
  waiting: 'waits for a choice',
  merging: 'is being merged',
  copying: 'this node copies the chosen side',
  healed: 'is over',
};

export class PartitionList {
  constructor(
    private readonly api: Api,
    private readonly changed: () => void,
  ) {}

  draw(partitions: readonly PartitionResponse[]): void {
    const newestFirst = partitions.toReversed();
    show(part('no-partitions'), partitions.length === 0);
    arrange(
      part('partition-list'),
      newestFirst,
      ({ id, state, sides, report }) => JSON.stringify([id, state, sides, report]),
      (partition) => this.item(partition),
      () => undefined,
    );
  }

  private item(partition: PartitionResponse): HTMLLIElement {
    const { sides, state, detectedAt, report } = partition;
    const difference = element('div', { class: 'difference' });
    const item = element(
      'li',
      { class: `partition ${state}` },
      element('h3', {}, `Met again at ${clock(detectedAt)}, ${STATE_WORDS[state]}`),
      element(
        'ul',
        { class: 'sides' },
        ...sides.map((names, index) => element('li', {}, `Side ${index + 1}: ${named(names, 12)}`)),
      ),
    );
    if (report !== null) item.append(element('p', { class: 'small' }, reportText(report)));
    // The report of a `keep` has no merged keys.
    if (report?.merged === 0)
      item.append(this.download('Download dropped values', 'dropped', 'dropped.json'));
    if (state !== 'waiting') return item;
    const actions = element('div', { class: 'actions' });
    actions.append(
      button('Compare', () => this.compare(partition, difference)),
      this.download('Download changes', `${encodeURIComponent(partition.id)}/changes`, 'changes.json'),
      button('Merge…', () => this.merge(partition), { class: 'changes' }),
      ...sides.map((names) =>
        button(`Keep ${names[0] ?? 'this side'}…`, () => this.keep(partition, names), {
          class: 'danger changes',
        }),
      ),
    );
    item.append(actions, difference);
    return item;
  }

  private download(label: string, path: string, name: string): HTMLElement {
    return button(
      label,
      async () => {
        await attempt(`${name} is downloaded`, () => this.api.download(`/partitions/${path}`, name));
      },
      { class: 'changes' },
    );
  }

  private async compare({ id, sides }: PartitionResponse, target: HTMLElement): Promise<void> {
    try {
      target.replaceChildren(...describe(await this.api.difference(id), sides));
    } catch (error) {
      showToast(String(error), 'failed');
    }
  }

  private async merge({ id }: PartitionResponse): Promise<void> {
    const difference = await this.differenceOf(id);
    if (difference === undefined) return;
    const conflicts = difference.sides.flatMap((side) => side.conflicts);
    const text = [
      'All changes of both sides are taken.',
      conflicts.length === 0
        ? 'No key was changed on both sides.'
        : `${counted(conflicts.length, 'key')} changed on both sides: the conflict resolver keeps one value of each.`,
    ];
    if (await ask({ title: 'Merge the sides?', text, list: conflicts, confirm: 'Merge' }))
      await this.resolve(id, { choose: 'merge' }, 'the sides are merged');
  }

  private async keep({ id, sides }: PartitionResponse, names: readonly string[]): Promise<void> {
    const [side] = names;
    const difference = await this.differenceOf(id);
    if (difference === undefined || side === undefined) return;
    const { keys, total } = lossOf(difference, sides, names);
    const text = [
      `The store stays as it is for ${named(names, 12)}.`,
      total === 0
        ? 'No change of another side is lost.'
        : `${counted(total, 'change')} that only other sides have since the split will be lost, on every node. Up to 32 MiB of them can be downloaded here for 24 hours.`,
    ];
    const confirm = total === 0 ? `Keep ${side}` : `Keep ${side} and lose ${counted(total, 'change')}`;
    if (await ask({ title: `Keep the side of ${side}?`, text, list: keys, confirm }))
      await this.resolve(id, { choose: 'keep', side }, `the side of ${side} is kept`);
  }

  private async differenceOf(id: string): Promise<DifferenceResponse | undefined> {
    try {
      return await this.api.difference(id);
    } catch (error) {
      showToast(String(error), 'failed');
      return undefined;
    }
  }

  private async resolve(id: string, choice: object, done: string): Promise<void> {
    if (await attempt(done, () => this.api.resolve(id, choice))) this.changed();
  }
}

function reportText({ merged, conflicts, deletes, dropped }: PartitionReport): string {
  return `${counted(merged, 'key')} taken, ${counted(conflicts, 'conflict')}, ${counted(deletes, 'delete')}, ${dropped} dropped.`;
}

/** Changes that only exist on sides that are not kept. */
function lossOf(
  { here, sides }: DifferenceResponse,
  all: PartitionResponse['sides'],
  kept: readonly string[],
) {
  const isHereKept = respondingSide(sides, all) === kept;
  const lost = sides.filter(({ side }) => !kept.includes(side));
  const theirs = lost.flatMap(({ written, deleted, conflicts }) => [...written, ...deleted, ...conflicts]);
  const keys = [...new Set([...(isHereKept ? [] : here.keys), ...theirs])];
  const total = lost.reduce((sum, side) => sum + side.total, isHereKept ? 0 : here.total);
  return { keys, total };
}

/** Behind a load balancer, a node of either side may have made the comparison. It names only the other side. */
function respondingSide(
  others: DifferenceResponse['sides'],
  all: PartitionResponse['sides'],
): readonly string[] {
  return all.find((names) => !others.some(({ side }) => names.includes(side))) ?? [];
}

function describe({ here, sides }: DifferenceResponse, all: PartitionResponse['sides']): Node[] {
  const list = (title: string, keys: readonly string[]) =>
    keys.length === 0 ? [] : [element('dt', {}, title), element('dd', {}, named(keys, 20))];
  const rows = sides.flatMap(({ side, written, deleted, conflicts, total }) => [
    element('dt', {}, `The side of ${side}`),
    element('dd', {}, `${counted(total, 'change')} that others lack`),
    ...list('written', written),
    ...list('deleted', deleted),
    ...list('changed on both sides', conflicts),
  ]);
  return [
    element(
      'dl',
      {},
      element('dt', {}, `The side of ${named(respondingSide(sides, all), 1)}`),
      element(
        'dd',
        {},
        `${counted(here.total, 'change')} that others lack${here.total > 0 ? `: ${named(here.keys, 20)}` : ''}`,
      ),
      ...rows,
    ),
  ];
}
