import { until } from '../../support/until.js';
import { apiServer } from '../../system/kubernetes/api-server.js';
import { Scope } from '../../system/engines/nodes.js';
import { Candidate, expectOneAtATime, killCandidates } from '../../system/kubernetes/candidate.js';

const scope = Scope.ofEachTest();
afterEach(killCandidates);

it('a rolling restart hands over in less than a second per step (L6)', async () => {
  const server = scope.own(await apiServer());
  const all = [0, 1, 2].map((index) => new Candidate(server, `shop-${index}`));
  await until('somebody works', () => all.some(({ works }) => works.length > 0));
  await until('all have started', () => all.every(({ reports }) => reports.some(({ started }) => started)));
  const gaps: number[] = [];
  for (let round = 0; round < 3; round++) {
    const leader = all.reduce((best, each) => (each.token > best.token ? each : best));
    const replacement = new Candidate(server, leader.name);
    await until('the new pod has started', () => replacement.reports.some(({ started }) => started));
    leader.signal('SIGTERM');
    await until('the old pod has ended', () => leader.reports.some(({ stopped }) => stopped));
    all.push(replacement);
    const next = await until('another works', () =>
      all.find(({ token, works }) => token > leader.token && works.length > 0),
    );
    gaps.push((next.works[0]?.at ?? Infinity) - (leader.works.at(-1)?.at ?? 0));
  }
  expect(Math.max(...gaps)).toBeLessThan(1_000);
  expectOneAtATime(all);
});
