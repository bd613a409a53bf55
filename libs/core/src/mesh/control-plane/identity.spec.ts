import { LEADERSHIP_DEFAULTS, MEMBERSHIP_DEFAULTS } from '@nest-cluster/protocol';
import type { ControlPlaneConfig } from './config.js';
import { drawIdentity } from './identity.js';

const CONFIG: ControlPlaneConfig = {
  name: 'a',
  cluster: 'test',
  host: '127.0.0.1',
  port: 1,
  priority: -1_000,
  dataPort: 0,
  security: { kind: 'plain' },
  membership: MEMBERSHIP_DEFAULTS,
  leadership: LEADERSHIP_DEFAULTS,
  thread: 'main',
};

describe('drawIdentity', () => {
  it('L6: ranks a node that never leads behind all candidates', () => {
    const voter = drawIdentity({ ...CONFIG, leadership: { ...LEADERSHIP_DEFAULTS, candidate: false } });
    expect(drawIdentity(CONFIG).priority).toBe(-1_000);
    expect(voter.priority).toBeLessThan(-1_000);
  });

  it('T1: draws a new incarnation each time', () => {
    expect(drawIdentity(CONFIG).incarnation).not.toBe(drawIdentity(CONFIG).incarnation);
  });
});
