/** The first page of the elections by name, how they are spread, and the actions that move one. */
import type { ElectionsResponse } from '@nest-cluster/management/internal';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { Button, Card, SearchField } from './controls.js';
import { describeCount } from './format.js';
import { usePage } from './page-state.js';
import { parameterOf } from './route.js';
import { useQuery } from './use-query.js';

export function Elections(): JSX.Element | null {
  const { api } = usePage();
  const prefix = parameterOf('election');
  const { data, error } = useQuery(`elections ${prefix}`, () => api.elections(prefix));
  const [chosen, choose] = useState('');
  // A node of 0.9.0 sends no spread.
  const { elections = [], spread = [], total = 0 } = data ?? {};
  const nodes = spread.flatMap(({ node }) => node ?? []);
  const to = nodes.includes(chosen) ? chosen : '';
  const search = (
    <SearchField
      id="election-prefix"
      parameter="election"
      label="Elections that begin with"
      hint="Filter by prefix"
    />
  );
  // The field must keep its focus while the list is read anew.
  const [isUsed, setUsed] = useState(false);
  if (!isUsed && (total > 0 || prefix !== '')) setUsed(true);
  return !isUsed ? null : (
    <Card id="elections" title="Elections by name" head={search}>
      <p id="election-count" class="small" role="status">
        {error ?? (data && describeCount(total, elections.length, 'election'))}
      </p>
      <p id="election-spread" class="small">
        {spread.map((each) => `${each.node ?? 'no leader'}: ${each.elections}`).join(', ')}
      </p>
      <label class="changes small">
        Move to{' '}
        <select id="election-heir" value={to} onChange={({ currentTarget }) => choose(currentTarget.value)}>
          <option value="">the node with the fewest</option>
          {nodes.map((node) => (
            <option key={node}>{node}</option>
          ))}
        </select>
      </label>
      <ul class="lines" id="election-list">
        {elections.map((election) => (
          <ElectionRow key={election.name} election={election} to={to} />
        ))}
      </ul>
    </Card>
  );
}

interface ElectionRowProps {
  readonly election: ElectionsResponse['elections'][number];
  /** Empty if the cluster chooses. */
  readonly to: string;
}

function ElectionRow({ election: { name, leader }, to }: ElectionRowProps): JSX.Element {
  const page = usePage();
  const stepDown = (): unknown =>
    page.attempt(`the leader of ${name} was asked to step down`, () => page.api.endElection(name));
  const move = (): unknown => page.attempt(`${name} was moved`, () => page.api.moveElection(name, to));
  return (
    <li class="row">
      <span class="grow">
        {name}: {leader ?? 'no leader'}
      </span>
      {leader !== null && (
        <>
          <Button class="changes" act={stepDown}>
            Step down
          </Button>
          <Button class="changes" aria-label={`Move ${name}`} disabled={leader === to} act={move}>
            Move
          </Button>
        </>
      )}
    </li>
  );
}
