import { missingFor } from './dependencies.js';

const CORE = '@nest-cluster/core';
const TERMINUS = '@nest-cluster/terminus';
const always = (): boolean => true;

describe('the dependencies that nest add adds', () => {
  it('are only clients after an installation from git', () => {
    const present = { 'nest-cluster': 'git+file:///nest-cluster' };
    expect(missingFor([TERMINUS, '@nest-cluster/kubernetes'], present, always)).toEqual({
      '@kubernetes/client-node': '^2.0.3',
    });
  });

  it.each(['file:vendor', './vendor', 'file:../nest-cluster-core-main'])(
    'are the tarballs next to core in %s',
    (folder) => {
      expect(missingFor([TERMINUS], { [CORE]: `${folder}/nest-cluster-core-0.2.0.tgz` }, always)).toEqual({
        '@nest-cluster/protocol': `${folder}/nest-cluster-protocol-0.2.0.tgz`,
        [TERMINUS]: `${folder}/nest-cluster-terminus-0.2.0.tgz`,
      });
    },
  );

  it('must exist as tarballs', () => {
    const present = { [CORE]: 'file:vendor/nest-cluster-core-0.2.0.tgz' };
    expect(() => missingFor([TERMINUS], present, (path) => path.includes('protocol'))).toThrow(
      'vendor/nest-cluster-terminus-0.2.0.tgz does not exist. Create it with npm run pack -- terminus',
    );
  });

  it.each<Record<string, string>>([{}, { [CORE]: 'file:core.tgz' }])('are not guessed from %j', (present) => {
    expect(() => missingFor([TERMINUS], present, always)).toThrow(`Install ${TERMINUS} in the same way`);
  });
});
