import { inspect } from 'node:util';
import { Test } from '@nestjs/testing';
import { ClusterModule } from '../module/cluster.module.js';
import { CLUSTER_OPTIONS } from '../node/tokens.js';
import type { ClusterOptions } from './cluster-options.js';
import { hideSecrets } from './given-options.js';

const secret = 'a secret that is long enough';

class Settings {
  readonly secret = secret;
  readonly #size = 3;
  get size(): number {
    return this.#size;
  }
}

describe('the provider CLUSTER_OPTIONS', () => {
  it.each([
    ['forRoot()', ClusterModule.forRoot({ secret, size: 3 })],
    ['a factory', ClusterModule.forRootAsync({ useFactory: () => ({ secret, size: 3 }) })],
    [
      'a factory with a frozen result',
      ClusterModule.forRootAsync({ useFactory: () => Object.freeze({ secret, size: 3 }) }),
    ],
    ['a class with getters', ClusterModule.forRootAsync({ useFactory: () => new Settings() })],
  ])('shows no secret in logs and JSON, and code can read it: options of %s', async (_source, module) => {
    const built = await Test.createTestingModule({ imports: [module] }).compile();
    const options = built.get<ClusterOptions>(CLUSTER_OPTIONS);
    for (const text of [inspect(options), inspect({ options }), JSON.stringify(options)]) {
      expect(text).toContain('[secret]');
      expect(text).not.toContain(secret);
    }
    expect([options.secret, { ...options }.secret, options.size]).toEqual([secret, secret, 3]);
  });

  it('shows the certificates without their key, and changes no object of the application', () => {
    const given = { size: 3, certificates: { ca: 'a', cert: 'b', key: secret } };
    expect(JSON.parse(JSON.stringify(hideSecrets(given)))).toEqual({
      size: 3,
      certificates: { ca: 'a', cert: 'b', key: '[secret]' },
    });
    expect(JSON.stringify(given)).toContain(secret);
  });
});
