/** The chosen node, the traffic of its links, and the commands for it. */
import type { LinkTraffic, NodeResponse } from '@nest-cluster/management/internal';
import type { JSX, Ref } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { describeHarm } from '../../nodes/leave-harm.js';
import { CONDITION_FAILED, type CallError } from './api.js';
import { Button, Columns, Scroll } from './controls.js';
import { Question } from './dialog.js';
import { bytes, counted, duration } from './format.js';
import type { OfCluster } from './overview.js';
import { usePage } from './page-state.js';
import { addressOf } from './route.js';
import { useQuery } from './use-query.js';

/** A warning that has appeared in an open dialog so shortly before the click counts as unread, in milliseconds. */
const READING_MS = 1_500;

export interface Link extends LinkTraffic {
  /** The bytes of both directions since the previous request. */
  readonly grown: number;
}

type OfNode = OfCluster & { readonly node: NodeResponse };

export function useLinks(name: string | undefined): readonly Link[] {
  const { api } = usePage();
  const read = async (previous: readonly Link[] = []): Promise<readonly Link[]> =>
    (await api.node(name ?? '')).links.map((link) => {
      const before = previous.find(({ node }) => node === link.node) ?? link;
      return { ...link, grown: Math.max(0, link.bytesIn + link.bytesOut - before.bytesIn - before.bytesOut) };
    });
  return useQuery(name, read).data ?? [];
}

export function NodeDetail({
  cluster,
  node,
  links,
  heading,
}: OfNode & { readonly links: readonly Link[]; readonly heading: Ref<HTMLHeadingElement> }): JSX.Element {
  const page = usePage();
  const { name, view, sees, up } = node;
  const isMesh = !cluster.engine;
  const isOut = node.self && !cluster.member;
  const missed = cluster.nodes.filter((other) => view && up && other.up && !sees.includes(other.name));
  const facts = [
    [isMesh && 'Sees', 'sees', sees.join(', ') || 'it did not answer'],
    [isMesh && 'Does not see', 'misses', missed.map((other) => other.name).join(', ') || 'none'],
    [
      'Its store',
      'store',
      view === null ? 'unknown' : view.store.ready ? counted(view.store.size, 'key') : 'not ready',
    ],
    ['Started', 'started', `${duration(page.now - node.startedAt)} ago`],
    ['Node.js', 'runtime', view?.process?.nodeVersion ?? 'unknown'],
    [isMesh && 'Address', 'address', node.address],
    ['Incarnation', 'incarnation', node.incarnation],
  ] as const;
  const join = (): unknown => page.attempt(`${name} looks for others`, () => page.api.join(name));
  return (
    <section id="detail" tabindex={-1} class="card" aria-labelledby="detail-name">
      <div class="row head">
        <h2 id="detail-name" class="grow" tabindex={-1} ref={heading}>
          {name}
        </h2>
        <a id="detail-load" href={addressOf('overview', { node: name })}>
          Show its load
        </a>
      </div>
      <dl>
        {facts.map(
          ([title, id, text]) =>
            title && [
              <dt>{title}</dt>,
              <dd id={`detail-${id}`} tabindex={id === 'sees' || id === 'misses' ? 0 : undefined}>
                {text}
              </dd>,
            ],
        )}
      </dl>
      <div key={name} class="actions changes" id="detail-actions">
        {((up && isMesh) || isOut) && (
          <Button id="join" act={join}>
            {isOut ? 'Join again' : 'Look for others'}
          </Button>
        )}
        {up && !isOut && !node.leaving && <End mode="leave" cluster={cluster} node={node} />}
        {(up || isOut) && view?.allowsHalt !== false && <End mode="halt" cluster={cluster} node={node} />}
      </div>
      {links.length > 0 && (
        <Scroll id="link-table" label="Table of links">
          <table>
            <caption>Traffic of its links since they were opened</caption>
            <Columns titles={['With', 'Received', 'Sent']} />
            <tbody id="link-rows">
              {links.map((link) => (
                <tr>
                  <th scope="row">{link.node}</th>
                  <td>{bytes(link.bytesIn)}</td>
                  <td>{bytes(link.bytesOut)}</td>
                </tr>
              ))}
            </tbody>
          </table>
        </Scroll>
      )}
    </section>
  );
}

/** The page may be a moment behind. So the node judges again unless the operator has read a warning, and its refusal renews the question. */
function End({ mode, cluster, node: { name } }: OfNode & { readonly mode: 'leave' | 'halt' }): JSX.Element {
  const page = usePage();
  const [asked, setAsked] = useState<{ readonly refusal?: string }>();
  const warning = asked && (describeHarm(cluster, name, mode) ?? asked.refusal);
  const readAt = useRef(0);
  // The warning of a dialog that has just opened, or of a refusal, needs no time.
  if (!asked || asked.refusal) readAt.current = 0;
  else if (warning === undefined) readAt.current = Infinity;
  else readAt.current = Math.min(readAt.current, performance.now() + READING_MS);
  const [label, title, text] =
    mode === 'leave'
      ? [
          'Leave',
          `Let ${name} leave?`,
          `${name} leaves the cluster. Until it joins again, it neither leads nor replicates. Its process keeps running.`,
        ]
      : [
          'Halt',
          `Halt ${name}?`,
          `The application of ${name} is closed. It can only be started again on its host.`,
        ];
  const isWarned = (): boolean => performance.now() >= readAt.current;
  const end = async (): Promise<void> => {
    const error = await page.api.end(name, mode, !isWarned()).then(
      () => undefined,
      (cause: CallError) => cause,
    );
    if (error?.status === CONDITION_FAILED) setAsked({ refusal: error.message });
    else page.showToast(error ? String(error) : `${name} was asked to ${mode}`, error ? 'failed' : 'done');
    page.noteAction();
  };
  return (
    <>
      <Button id={mode} class={mode === 'halt' ? 'danger' : undefined} act={() => setAsked({})}>
        {label}
      </Button>
      {asked && (
        <Question
          title={title}
          text={[
            asked.refusal ? 'Nothing was done yet, because the cluster has changed.' : '',
            warning ?? '',
            text,
          ]}
          confirm={warning ? `${label} anyway` : label}
          act={end}
          close={() => setAsked(undefined)}
        />
      )}
    </>
  );
}
