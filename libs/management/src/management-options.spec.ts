import { inspect } from 'node:util';
import { ClusterManagementModule } from './cluster-management.module.js';
import { resolveManagement } from './management-options.js';

const token = 'seldom-told-4711';

describe('the token in the options', () => {
  const shown = (value: unknown) => inspect(value, { depth: 20, showHidden: true });

  it('is hidden when the resolved options are printed, and still works', () => {
    const resolved = resolveManagement({ token }, {}, {});
    for (const text of [shown(resolved), JSON.stringify(resolved), String(resolved.token)]) {
      expect(text).not.toContain(token);
      expect(text).toContain('[management token]');
    }
    expect(resolved.token?.isSameAs(token)).toBe(true);
    expect(resolved.token?.isSameAs(`${token} `)).toBe(false);
  });

  it('is hidden when the module is printed', () => {
    expect(shown(ClusterManagementModule.forRoot({ token, path: 'ops' }))).not.toContain(token);
    expect(shown(ClusterManagementModule.forRootAsync({ useFactory: () => ({ token }) }))).not.toContain(
      token,
    );
  });

  it('can come from the environment, and is generated if there is none', () => {
    const env = { CLUSTER_MANAGEMENT_TOKEN: token };
    expect(resolveManagement({}, {}, env).token?.isSameAs(token)).toBe(true);
    expect(shown(resolveManagement({}, {}, env))).not.toContain(token);
    const [one, other] = [resolveManagement({}, {}, {}), resolveManagement({}, {}, {})];
    expect(one.token?.reveal()).toMatch(/^[0-9a-f]{32}$/);
    expect(one.token?.reveal()).not.toBe(other.token?.reveal());
  });
});

it.each(['hush\r\n', ' hush', '"hush"'])(
  'reads the token %j, and a flag that is text',
  (CLUSTER_MANAGEMENT_TOKEN) => {
    const { token, halt } = resolveManagement(
      { allowHalt: 'false' } as object,
      {},
      { CLUSTER_MANAGEMENT_TOKEN },
    );
    expect([token?.isSameAs('hush'), halt]).toEqual([true, undefined]);
  },
);
