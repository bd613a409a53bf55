/**
 * Partitions and their manual resolution: the sides, their differences, and choices with a preview of the
 * losses.
 */
import type {
  DifferenceResponse,
  PartitionReport,
  PartitionResponse,
} from '@nest-cluster/management/internal';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { Button, Card } from './controls.js';
import { Confirm, Question, type QuestionProps } from './dialog.js';
import { clock, counted, named } from './format.js';
import type { OfCluster } from './overview.js';
import { usePage } from './page-state.js';
import { useQuery } from './use-query.js';

const STATE_WORDS: Readonly<Record<PartitionResponse['state'], string>> = {
  waiting: 'waits for a choice',
  merging: 'is being merged',
  copying: 'this node copies the chosen side',
  healed: 'is over',
};
/** A comparison reads the changes of all sides, so the page rests so many times as long as one takes. */
const REST_FACTOR = 20;

type Sides = PartitionResponse['sides'];

export function Partitions({ cluster: { partitions, recovery } }: OfCluster): JSX.Element {
  const page = usePage();
  const modeButton = (mode: 'automatic' | 'manual'): JSX.Element => {
    const act = (): unknown =>
      mode === recovery || page.attempt(`recovery is ${mode}, on every node`, () => page.api.recovery(mode));
    const button = { id: `recovery-${mode}`, 'aria-pressed': mode === recovery, children: mode };
    const merges =
      mode === 'automatic' && mode !== recovery && partitions.some(({ state }) => state === 'waiting');
    const text = ['The partition that waits for a choice is merged at once.'];
    const question = { title: 'Switch to automatic recovery?', text, confirm: 'Switch and merge', act };
    return merges ? <Confirm {...button} question={question} /> : <Button {...button} act={act} />;
  };
  return (
    <Card id="partitions" title="Partitions">
      <div class="row changes of-own-store" role="group" aria-label="Recovery after a partition">
        <span>Recovery</span>
        {modeButton('automatic')}
        {modeButton('manual')}
      </div>
      {partitions.length === 0 && <p id="no-partitions">None that this node knows of.</p>}
      <ul id="partition-list">
        {partitions.toReversed().map(({ id, state, sides, detectedAt, report }) => (
          <li key={id} class={`partition ${state}`}>
            <h3>
              Met again at {clock(detectedAt)}, {STATE_WORDS[state]}
            </h3>
            <ul class="sides">
              {sides.map((names, index) => (
                <li>
                  Side {index + 1}: {named(names, 12)}
                </li>
              ))}
            </ul>
            {report && <p class="small">{describeReport(report)}</p>}
            {/* The report of a `keep` has no merged keys. */}
            {report?.merged === 0 && (
              <Download label="Download dropped values" path="dropped" name="dropped.json" />
            )}
            {state === 'waiting' && <Choices id={id} sides={sides} />}
          </li>
        ))}
      </ul>
    </Card>
  );
}

function Download({ label, path, name }: Readonly<Record<'label' | 'path' | 'name', string>>): JSX.Element {
  const page = usePage();
  const act = (): unknown =>
    page.attempt(`${name} is downloaded`, () => page.api.download(`/partitions/${path}`, name));
  return (
    <Button class="changes" act={act}>
      {label}
    </Button>
  );
}

function Choices({ id, sides }: Pick<PartitionResponse, 'id' | 'sides'>): JSX.Element {
  const page = usePage();
  const [isCompared, setCompared] = useState(false);
  /** Without a side, the sides are merged. */
  const [choice, setChoice] = useState<{ readonly side?: string }>();
  // Each question begins with a comparison of its own.
  const key = choice ? `choice ${choice.side}` : isCompared ? 'comparison' : undefined;
  const { data, last, error } = useQuery(key, () => page.api.difference(id), {
    pauseOf: (ms) => Math.max(2_000, REST_FACTOR * ms),
  });
  const { side } = choice ?? {};
  const resolve = (): unknown => {
    // A resolved partition cannot be compared.
    setCompared(false);
    return side === undefined
      ? page.attempt('the sides are merged', () => page.api.resolve(id, { choose: 'merge' }))
      : page.attempt(`the side of ${side} is kept`, () => page.api.resolve(id, { choose: 'keep', side }));
  };
  return (
    <>
      <div class="actions">
        <Button act={() => setCompared(true)}>Compare</Button>
        <Download label="Download changes" path={`${encodeURIComponent(id)}/changes`} name="changes.json" />
        <Button class="changes" act={() => setChoice({})}>
          Merge…
        </Button>
        {sides.map(
          ([first]) =>
            first && (
              <Button class="danger changes" act={() => setChoice({ side: first })}>
                Keep {first}…
              </Button>
            ),
        )}
      </div>
      <div class="difference">
        {error ? <p role="alert">{error}</p> : isCompared && last && describeDifference(last, sides)}
      </div>
      {choice && data && (
        <Question
          {...(side === undefined ? askToMerge(data) : askToKeep(data, sides, side))}
          act={resolve}
          close={() => setChoice(undefined)}
        />
      )}
    </>
  );
}

function askToMerge({ sides }: DifferenceResponse): Omit<QuestionProps, 'act'> {
  const list = sides.flatMap(({ conflicts }) => conflicts);
  const conflicts =
    list.length === 0
      ? 'No key was changed on both sides.'
      : `${counted(list.length, 'key')} changed on both sides: the conflict resolver keeps one value of each.`;
  return {
    title: 'Merge the sides?',
    text: ['All changes of both sides are taken.', conflicts],
    list,
    confirm: 'Merge',
  };
}

/** Lists the changes that only exist on the other sides. */
function askToKeep(
  { here, sides }: DifferenceResponse,
  all: Sides,
  side: string,
): Omit<QuestionProps, 'act'> {
  const kept = all.find((names) => names.includes(side)) ?? [side];
  const isHereKept = respondingSide(sides, all) === kept;
  const lost = sides.filter((other) => !kept.includes(other.side));
  const theirs = lost.flatMap(({ written, deleted, conflicts }) => [...written, ...deleted, ...conflicts]);
  const total = lost.reduce((sum, other) => sum + other.total, isHereKept ? 0 : here.total);
  const loss =
    total === 0
      ? 'No change of another side is lost.'
      : `${counted(total, 'change')} that only other sides have since the split will be lost, on every node. Up to 32 MiB of them can be downloaded here for 24 hours.`;
  return {
    title: `Keep the side of ${side}?`,
    text: [`The store stays as it is for ${named(kept, 12)}.`, loss],
    list: [...new Set([...(isHereKept ? [] : here.keys), ...theirs])],
    confirm: total === 0 ? `Keep ${side}` : `Keep ${side} and lose ${counted(total, 'change')}`,
  };
}

function describeReport({ merged, conflicts, deletes, dropped }: PartitionReport): string {
  return `${counted(merged, 'key')} taken, ${counted(conflicts, 'conflict')}, ${counted(deletes, 'delete')}, ${dropped} dropped.`;
}

/** Behind a load balancer, a node of either side may have made the comparison. It names only the other side. */
function respondingSide(others: DifferenceResponse['sides'], all: Sides): readonly string[] {
  return all.find((names) => !others.some(({ side }) => names.includes(side))) ?? [];
}

function describeDifference({ here, sides }: DifferenceResponse, all: Sides): JSX.Element {
  const own = `${counted(here.total, 'change')} that others lack${here.total > 0 ? `: ${named(here.keys, 20)}` : ''}`;
  const rows = [
    [`The side of ${named(respondingSide(sides, all), 1)}`, own],
    ...sides.flatMap(({ side, written, deleted, conflicts, total }) => [
      [`The side of ${side}`, `${counted(total, 'change')} that others lack`],
      ['written', named(written, 20)],
      ['deleted', named(deleted, 20)],
      ['changed on both sides', named(conflicts, 20)],
    ]),
  ];
  return <dl>{rows.map(([title, text]) => text && [<dt>{title}</dt>, <dd>{text}</dd>])}</dl>;
}
